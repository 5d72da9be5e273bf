package archive

import (
	"bytes"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/backup/files"
)

// OpenKeys reads the content of a keys archive that was signed under the CA with this hash.
func OpenKeys(tar []byte, ca string) (*files.Bundle, error) {
	b, err := files.Read(bytes.NewReader(tar))
	// A restore compares the bundle's CA with those of the surviving hosts, and anyone can copy a certificate.
	if err == nil && !slices.Contains(Hashes(b.CACert()), ca) {
		return nil, errors.New("it holds the keys of another CA than the one that signed it")
	}
	return b, err
}

// OpenKeys reads the content of a keys archive as a restore will, once s has signed it.
func (s Signer) OpenKeys(tar []byte) (*files.Bundle, error) {
	chain, err := s.chain(Keys)
	if err != nil {
		return nil, err
	}
	return OpenKeys(tar, hash(chain[len(chain)-1]))
}
