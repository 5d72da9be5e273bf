package pki

import (
	"crypto/x509"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Generation returns the generation of the CA's key file.
func (a Signer) Generation() model.Generation { return generationIn(a.Key) }

// contents returns the CA's certificates. A CA that cannot be read has none; ParseShared reports why.
func (a Signer) contents() authority {
	all, err := readAuthority(a)
	if err != nil {
		return authority{}
	}
	return all
}

// Rotated reports whether a rotation of the CA has ever begun.
func (a Signer) Rotated() bool {
	return a.Generation().Phase() != model.OneKey || a.Generation() > 0 && len(a.contents().retired) > 0
}

// Issuing returns the certificates that a current leaf may be signed by: during a rotation, only that of the CA that signs.
func (a Signer) Issuing() []byte {
	if a.Generation().Phase() == model.OneKey {
		return a.Cert
	}
	return pemBlocks(a.Cert)[0]
}

// Trusted returns each trusted certificate in PEM, starting with the one that signs.
func (a Signer) Trusted() [][]byte { return pemBlocks(a.Cert) }

// Retired returns the certificates that rotations have dropped, each in PEM.
func (a Signer) Retired() [][]byte {
	if a.Generation() == 0 {
		return nil
	}
	return lists.Map(a.contents().retired, PEM)
}

// Known returns a bundle of the CA's trusted and retired certificates.
func (a Signer) Known() []byte { return slices.Concat(a.Cert, slices.Concat(a.Retired()...)) }

// Replaced reports whether a certificate was signed by a CA that a rotation has dropped, or that is trusted but does not sign.
func (a Signer) Replaced(c *x509.Certificate) bool {
	if c == nil || !a.Rotated() {
		return false
	}
	all := a.contents()
	signed := func(ca *x509.Certificate) bool { return signedBy(c, ca) }
	return slices.ContainsFunc(slices.Concat(all.certs, all.retired), signed) && !signed(all.certs[0])
}

// Replaced reports whether the first certificate in a file was signed by one of the cluster's CAs that no longer signs.
func (s Shared) Replaced(text []byte) bool {
	_, found := s.Successor(text)
	return found
}

// Successor returns the CA that signs in place of the issuer of the first certificate in a file, if a rotation has replaced that.
func (s Shared) Successor(text []byte) (Signer, bool) {
	return lists.Find([]Signer{s.CA, s.EtcdCA, s.FrontProxyCA}, func(ca Signer) bool {
		if ca.Generation() == 0 {
			return false
		}
		c, _ := First(text) // Replaced accepts nil
		return ca.Replaced(c)
	})
}

// split divides a bundle into the certificates of this CA, of any generation, and the others.
func (a authority) split(bundle []byte) (own, others []*x509.Certificate) {
	certs, _ := parseCerts(bundle) // what cannot be parsed has none of them
	for _, c := range certs {
		if slices.ContainsFunc(slices.Concat(a.certs, a.retired), func(ca *x509.Certificate) bool { return sameCA(c, ca) }) {
			own = append(own, c)
		} else {
			others = append(others, c)
		}
	}
	return own, others
}

// Recognizes reports whether a bundle has a certificate of this CA from any generation. It is false until the CA's first change.
func (a Signer) Recognizes(bundle []byte) bool {
	if a.Generation() == 0 {
		return false
	}
	own, _ := a.contents().split(bundle)
	return len(own) > 0
}

// Recognizes reports whether one of the CAs recognizes a bundle.
func (s Shared) Recognizes(bundle []byte) bool {
	return s.CA.Recognizes(bundle) || s.EtcdCA.Recognizes(bundle) || s.FrontProxyCA.Recognizes(bundle)
}

// Update replaces this CA's certificates in a trust bundle with the current ones, and keeps those of other CAs. It reports false, and
// returns the bundle as it is, if that has none of them or exactly the current ones in any order.
func (a Signer) Update(bundle []byte) ([]byte, bool) {
	if a.Generation() == 0 {
		return bundle, false
	}
	all := a.contents()
	own, others := all.split(bundle)
	set := func(certs []*x509.Certificate) []string {
		return lists.Set(lists.Map(certs, func(c *x509.Certificate) string { return string(c.Raw) }))
	}
	if len(own) == 0 || slices.Equal(set(own), set(all.certs)) {
		return bundle, false
	}
	return bundleOf(slices.Concat(all.certs, others)), true
}

// Outdates reports whether Update would change a bundle.
func (a Signer) Outdates(bundle []byte) bool {
	_, changed := a.Update(bundle)
	return changed
}
