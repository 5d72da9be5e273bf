package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"time"

	"quorate.dev/quorate/internal/model"
)

// extendedLine is in the key file of a CA whose last change was an extension. It has the expiry date of the certificate before that.
var extendedLine = regexp.MustCompile(`(?m)^# quorate extended a certificate that expires (\S+)$`)

// ExtendCAs returns the keys with new certificates for some CAs, which differ only in their expiry date. Everything that a CA has signed
// stays valid, so there are no phases, and its generation advances by a whole rotation.
func (s Shared) ExtendCAs(keys []model.Key, until time.Time) (Shared, error) {
	s.ID = s.ClusterID()
	signed := map[string]*x509.Certificate{} // an adopted cluster may use one CA for everything
	for _, k := range keys {
		ca := s.ca(k)
		a, err := readAuthority(*ca)
		if err == nil {
			err = a.extendable(ca.Generation())
		}
		if err != nil {
			return Shared{}, err
		}
		old := a.certs[0]
		if signed[string(old.Raw)] == nil {
			if signed[string(old.Raw)], err = signAgain(old, a.keys[0], until); err != nil {
				return Shared{}, err
			}
		}
		a.certs[0] = signed[string(old.Raw)]
		*ca = a.signer(ca.Generation().Extended())
		ca.Key = fmt.Appendf(ca.Key, "# quorate extended a certificate that expires %s\n", old.NotAfter.UTC().Format(time.RFC3339))
	}
	return s, nil
}

func (a authority) extendable(is model.Generation) error {
	switch old := a.certs[0]; {
	case len(a.keys) == 0:
		return errors.New("its key is not on the control plane nodes")
	case !bytes.Equal(old.RawIssuer, old.RawSubject):
		return fmt.Errorf("it was issued by %q, which has to sign it again", old.Issuer)
	case is.Phase() == model.OneKey && len(a.certs)+len(a.keys) > 2:
		return errors.New("its files hold more than one certificate or key")
	}
	return nil
}

// signAgain keeps the serial number too, because a leaf may identify its issuer by that.
func signAgain(old *x509.Certificate, keyPEM []byte, until time.Time) (*x509.Certificate, error) {
	key, err := parseKey(keyPEM)
	if err != nil {
		return nil, err
	}
	next := *old
	next.NotAfter, next.ExtraExtensions, next.SignatureAlgorithm = until, old.Extensions, x509.UnknownSignatureAlgorithm
	next.BasicConstraintsValid = true // the new one has version 3, and so must say that it is a CA
	next.IsCA = true
	der, err := x509.CreateCertificate(rand.Reader, &next, &next, old.PublicKey, key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// ExpiryBeforeExtension returns when the CA's previous certificate expires, or false if its last change was not an extension.
func (a Signer) ExpiryBeforeExtension() (time.Time, bool) {
	if a.Generation() == 0 {
		return time.Time{}, false
	}
	m := extendedLine.FindSubmatch(a.Key)
	if m == nil {
		return time.Time{}, false
	}
	at, err := time.Parse(time.RFC3339, string(m[1]))
	return at, err == nil
}

// outlasts reports whether two extensions of a CA have the same generation, and this one expires later. That happens if the only host with
// the first one was down when the command was repeated.
func (a Signer) outlasts(other Signer) bool {
	if _, extended := a.ExpiryBeforeExtension(); !extended || a.Generation() != other.Generation() {
		return false
	}
	is, errIs := First(a.Cert)
	was, errWas := First(other.Cert)
	return errIs == nil && errWas == nil && sameCA(is, was) && is.NotAfter.After(was.NotAfter)
}
