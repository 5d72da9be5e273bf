package archive

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/localfile"
)

// Identity is the content of a file with private keys.
type Identity struct {
	Keys []age.Identity
	// CAs are the hashes in its comments of the form "# ca-cert-hash: sha256:…".
	CAs []string
}

var notedCA = regexp.MustCompile(`(?mi)^#\s*ca-cert-hash:\s*(\S*)`)

var (
	privateKey = regexp.MustCompile(`(?i)AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]*`)
	publicKey  = regexp.MustCompile(`(?m)^(age1|ssh-)`)
)

// ParseIdentity parses a file as age-keygen or ssh-keygen write it, or such a file that `age -p` has encrypted. It calls passphrase only
// if one is needed. Its errors contain no secrets.
func ParseIdentity(text []byte, passphrase func() ([]byte, error)) (id Identity, err error) {
	var encrypted io.Reader
	if bytes.HasPrefix(text, []byte("age-encryption.org/")) {
		encrypted = bytes.NewReader(text)
	} else if text = tidy(text); bytes.HasPrefix(bytes.TrimSpace(text), []byte(armor.Header)) {
		encrypted = armor.NewReader(bytes.NewReader(text))
	}
	if encrypted != nil {
		if text, err = unlock(encrypted, passphrase); err != nil {
			return id, err
		}
		text = tidy(text)
	}
	for _, m := range notedCA.FindAllSubmatch(text, -1) {
		id.CAs = append(id.CAs, string(m[1]))
	}
	if bytes.Contains(text, []byte("PRIVATE KEY-----")) {
		key, err := sshIdentity(text, passphrase)
		id.Keys = []age.Identity{key}
		return id, err
	}
	// A key that was kept in a password manager or on paper may have notes around it, and be in lower case.
	keys := bytes.ToUpper(bytes.Join(privateKey.FindAll(text, -1), []byte("\n")))
	switch id.Keys, err = age.ParseIdentities(bytes.NewReader(keys)); {
	case err == nil:
		return id, nil
	case len(keys) > 0:
		return id, errors.New("a private key in it is incomplete or has a typo")
	case publicKey.Match(text):
		return id, errors.New("it has only a public key; name the file with the private key")
	}
	return id, errors.New("it is not a private key as quorate backup keygen, age-keygen or ssh-keygen write it")
}

// tidy undoes what editors, Windows and pasting do to a text file: another encoding, other line endings, and indentation.
func tidy(text []byte) (tidied []byte) {
	for line := range bytes.Lines(localfile.Text(text)) {
		tidied = append(append(tidied, bytes.TrimSpace(line)...), '\n')
	}
	return tidied
}

func unlock(encrypted io.Reader, passphrase func() ([]byte, error)) ([]byte, error) {
	word, err := passphrase()
	if err != nil {
		return nil, err
	}
	key, err := age.NewScryptIdentity(string(word))
	if err != nil {
		return nil, err
	}
	text, err := age.Decrypt(encrypted, key)
	if err != nil {
		return nil, fmt.Errorf("could not decrypt it with this passphrase: %w", err)
	}
	return io.ReadAll(text)
}

func sshIdentity(text []byte, passphrase func() ([]byte, error)) (age.Identity, error) {
	key, err := agessh.ParseIdentity(text)
	if _, locked := errors.AsType[*ssh.PassphraseMissingError](err); !locked {
		return key, err
	}
	word, err := passphrase()
	if err != nil {
		return nil, err
	}
	raw, err := ssh.ParseRawPrivateKeyWithPassphrase(text, word)
	if err != nil {
		return nil, fmt.Errorf("could not decrypt it with this passphrase: %w", err)
	}
	block, err := ssh.MarshalPrivateKey(raw, "")
	if err != nil {
		return nil, err
	}
	return agessh.ParseIdentity(pem.EncodeToMemory(block))
}

// NewIdentity generates a private key, in the format of age-keygen, and returns it with its public key.
func NewIdentity(now time.Time) (text []byte, recipient string, err error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, "", err
	}
	recipient = key.Recipient().String()
	return fmt.Appendf(nil, "# created: %s\n# public key: %s\n%s\n", now.UTC().Format(time.RFC3339), recipient, key), recipient, nil
}
