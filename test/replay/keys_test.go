package replay

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// A recording holds no keys, yet observation checks that keys and certificates match. So a
// replay generates one key, puts it in the place of every key, and reissues every certificate for it.

const removedKey = "(private key removed)\n"

var (
	privateKey    = regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*-----\n?`)
	encryptionKey = regexp.MustCompile(`\bsecret: \S+`)
	publicKey     = regexp.MustCompile(`(?s)-----BEGIN PUBLIC KEY-----.*?-----END PUBLIC KEY-----\n?`)
	certificate   = regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n?`)
	kubeconfigPEM = regexp.MustCompile(`client-certificate-data: \S+`)
)

func removeKeys(text string) string {
	text = encryptionKey.ReplaceAllString(text, "secret: "+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	return privateKey.ReplaceAllString(text, removedKey)
}

// rekeyer returns a function that makes a recorded section consistent with a new key.
func rekeyer(t *testing.T) func(section string) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testenv.Check(t, err)
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	testenv.Check(t, err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	testenv.Check(t, err)
	reissued := map[string]string{} // hosts that had the same certificate must get the same again
	reissue := func(text string) string {
		block, _ := pem.Decode([]byte(text))
		cert, err := x509.ParseCertificate(block.Bytes)
		testenv.Check(t, err)
		if reissued[string(cert.Raw)] == "" {
			issuer := &x509.Certificate{RawSubject: cert.RawIssuer, SubjectKeyId: cert.AuthorityKeyId}
			der, err := x509.CreateCertificate(rand.Reader, cert, issuer, key.Public(), key)
			testenv.Check(t, err)
			reissued[string(cert.Raw)] = encode("CERTIFICATE", der)
		}
		return reissued[string(cert.Raw)]
	}
	return func(text string) string {
		text = strings.ReplaceAll(text, removedKey, encode("PRIVATE KEY", private))
		text = publicKey.ReplaceAllString(text, encode("PUBLIC KEY", public))
		text = certificate.ReplaceAllStringFunc(text, reissue)
		return kubeconfigPEM.ReplaceAllStringFunc(text, func(line string) string {
			name, value, _ := strings.Cut(line, " ")
			cert, err := base64.StdEncoding.DecodeString(value)
			testenv.Check(t, err)
			return name + " " + base64.StdEncoding.EncodeToString([]byte(reissue(string(cert))))
		})
	}
}

func TestRecordingHoldsNoKeys(t *testing.T) {
	for state, s := range read(t).Snapshots {
		for id, h := range s.Hosts {
			for _, sections := range []map[string]string{h.Inspect, h.Doctor} {
				for name, text := range sections {
					if removeKeys(text) != text || strings.Contains(text, "PRIVATE KEY") || strings.Contains(text, "client-key-data") {
						t.Errorf("%s, %s: section %q holds a key", state, id, name)
					}
				}
			}
		}
	}
}
