package host

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/localfile"
)

// maxKeyFile is the size limit of a key file, in bytes.
const maxKeyFile = 256 << 10

// keyFile reads a private key. If the file is encrypted or holds a public key, it uses the matching key in the agent.
func keyFile(name string, fromAgent []ssh.Signer) (ssh.Signer, error) {
	p, err := expand(name)
	if err != nil {
		return nil, err
	}
	b, err := localfile.Read(p, maxKeyFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("ssh.keyFile: %w: specify another file, or create a key with ssh-keygen", err)
	}
	if err != nil {
		return nil, fmt.Errorf("ssh.keyFile: %w", err)
	}
	b = bytes.ReplaceAll(localfile.Text(b), []byte("\r"), []byte("\n")) // Windows line endings
	signer, err := ssh.ParsePrivateKey(b)
	if err == nil {
		return signer, nil
	}
	held := func(key ssh.PublicKey) ssh.Signer {
		for _, s := range fromAgent {
			if key != nil && bytes.Equal(s.PublicKey().Marshal(), key.Marshal()) {
				return s
			}
		}
		return nil
	}
	if locked := (*ssh.PassphraseMissingError)(nil); errors.As(err, &locked) {
		if s := held(locked.PublicKey); s != nil {
			return s, nil
		}
		return nil, fmt.Errorf("ssh.keyFile %s is encrypted and your agent does not hold it: run ssh-add %s", p, quote(p))
	}
	if public, _, _, _, err := ssh.ParseAuthorizedKey(b); err == nil {
		if s := held(public); s != nil {
			return s, nil
		}
		return nil, fmt.Errorf("ssh.keyFile %s is a public key, and your agent does not hold the matching private key: "+
			"specify the private key, usually %s", p, strings.TrimSuffix(p, ".pub"))
	}
	if bytes.HasPrefix(b, []byte("PuTTY-User-Key-File")) {
		return nil, fmt.Errorf("ssh.keyFile %s is a PuTTY key: convert it to OpenSSH format with puttygen %s -O private-openssh -o FILE",
			p, quote(p))
	}
	return nil, fmt.Errorf("ssh.keyFile %s: %w", p, err)
}
