package recording

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"k8s.io/client-go/util/keyutil"

	"quorate.dev/quorate/internal/util/testenv"
)

// quorate checks that keys and certificates match, so a replay has a stand-in key of each algorithm. It puts that in the place of every
// removed key, and reissues every certificate for it.
var (
	standInRSA = sync.OnceValue(func() crypto.Signer { return testenv.Must(rsa.GenerateKey(rand.Reader, 2048)) })
	standInEC  = sync.OnceValue(func() crypto.Signer { return testenv.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) })
)

func standIn(like crypto.PublicKey) crypto.Signer {
	if _, ok := like.(*rsa.PublicKey); ok {
		return standInRSA()
	}
	return standInEC()
}

// removedKey is the type of a PEM block that has only the public half of a private key.
const removedKey = "REMOVED KEY"

var (
	pemBlock      = regexp.MustCompile(`-----BEGIN [A-Z ]+-----[A-Za-z0-9+/=\\\n]+-----END [A-Z ]+-----`)
	encodedPEM    = regexp.MustCompile(`LS0tLS1CRUdJTi[A-Za-z0-9+/]+=*`)
	encryptionKey = regexp.MustCompile(`secret: [A-Za-z0-9+/]{22,}=*`)
	tokenSecret   = regexp.MustCompile(`"token-secret":"[^"]+"`)
)

// anyPrivateKey finds what removeSecrets has missed: a key's label in plain text, and at each offset in base64.
var anyPrivateKey = regexp.MustCompile(`PRIVATE KEY-----|UFJJVkFURSBLRVkt|SVZBVEUgS0VZLS0t|UklWQVRFIEtFWS0t`)

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// replacePEM replaces the PEM blocks in a text, including those in JSON strings and in base64. change returns "" to keep a block.
func replacePEM(text string, change func(*pem.Block) string) string {
	text = pemBlock.ReplaceAllStringFunc(text, func(old string) string {
		block, _ := pem.Decode([]byte(strings.ReplaceAll(old, `\n`, "\n")))
		if block == nil {
			return old
		}
		switch changed := strings.TrimSpace(change(block)); {
		case changed == "":
			return old
		case strings.Contains(old, `\n`):
			return strings.ReplaceAll(changed, "\n", `\n`)
		default:
			return changed
		}
	})
	return encodedPEM.ReplaceAllStringFunc(text, func(old string) string {
		decoded, err := base64.StdEncoding.DecodeString(old)
		if err != nil {
			return old
		}
		return base64.StdEncoding.EncodeToString([]byte(replacePEM(string(decoded), change)))
	})
}

func privateKey(block *pem.Block) (crypto.Signer, bool) {
	key, _ := keyutil.ParsePrivateKeyPEM(pem.EncodeToMemory(block)) // any other block yields nil
	signer, ok := key.(crypto.Signer)
	return signer, ok
}

func removeSecrets(text string) string {
	text = encryptionKey.ReplaceAllString(text, "secret: "+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	text = tokenSecret.ReplaceAllString(text, `"token-secret":"`+base64.StdEncoding.EncodeToString([]byte("0000000000000000"))+`"`)
	return replacePEM(text, func(block *pem.Block) string {
		key, ok := privateKey(block)
		if !ok {
			return ""
		}
		return encode(removedKey, testenv.Must(x509.MarshalPKIXPublicKey(key.Public())))
	})
}

// rekeyer returns a function that makes a recorded text consistent with the stand-in keys.
func rekeyer() func(string) string {
	done := map[string]string{} // hosts that had the same certificate must get the same again
	return func(text string) string {
		return replacePEM(text, func(block *pem.Block) string {
			id := block.Type + string(block.Bytes)
			if _, ok := done[id]; !ok {
				done[id] = rekey(block)
			}
			return done[id]
		})
	}
}

func rekey(block *pem.Block) string {
	if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
		issuer := standInEC()
		if strings.HasSuffix(cert.SignatureAlgorithm.String(), "RSA") {
			issuer = standInRSA()
		}
		return encode(block.Type, testenv.Must(reissue(cert, issuer)))
	}

	public, err := x509.ParsePKIXPublicKey(block.Bytes)
	switch {
	case err != nil:
		return ""
	case block.Type == removedKey:
		return encode("PRIVATE KEY", testenv.Must(x509.MarshalPKCS8PrivateKey(standIn(public))))
	}
	return encode(block.Type, testenv.Must(x509.MarshalPKIXPublicKey(standIn(public).Public())))
}

// reissue returns a copy of a certificate for the stand-in key.
func reissue(cert *x509.Certificate, issuer crypto.Signer) ([]byte, error) {
	parent := &x509.Certificate{RawSubject: cert.RawIssuer, SubjectKeyId: cert.AuthorityKeyId}
	return x509.CreateCertificate(rand.Reader, cert, parent, standIn(cert.PublicKey).Public(), issuer)
}

// keyring holds the private keys that the hosts have sent to quorate.
type keyring struct {
	mu     sync.Mutex
	blocks [][]byte
	keys   []crypto.Signer
}

// collect adds the keys in a text, and returns it unchanged.
func (k *keyring) collect(text string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return replacePEM(text, func(block *pem.Block) string {
		if slices.ContainsFunc(k.blocks, func(b []byte) bool { return bytes.Equal(b, block.Bytes) }) {
			return ""
		}
		if key, ok := privateKey(block); ok {
			k.blocks = append(k.blocks, block.Bytes)
			k.keys = append(k.keys, key)
		}
		return ""
	})
}

// reissued returns a copy of a certificate from the same CA, with the stand-in key.
func (k *keyring) reissued(text string) (*tls.Certificate, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil, errors.New("no certificate was recorded")
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, err
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	for _, key := range k.keys {
		ca := x509.Certificate{PublicKey: key.Public()}
		if ca.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) == nil {
			der, err := reissue(cert, key)
			return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: standIn(cert.PublicKey)}, err
		}
	}
	return nil, fmt.Errorf("no host has sent the key of %s", cert.Issuer)
}
