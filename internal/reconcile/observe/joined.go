package observe

import (
	"crypto/x509"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Joined reports whether a host's kubelet has a client certificate that the API servers accept.
func (o *Observation) Joined(id model.HostID) bool {
	f := o.Facts[id]
	return f.Kubelet && !f.KubeletKeyLost && o.refused(f, o.Goal.Host(id)) == ""
}

// refused returns why the API servers reject a kubelet's client certificate, or "" if they accept it or that is unknown.
func (o *Observation) refused(f inspect.Facts, want *goal.Host) string {
	switch cert := f.KubeletCert; {
	case cert == nil:
	case !f.Kubelet:
		return "its client certificate expired on " + cert.NotAfter.UTC().Format(time.DateOnly)
	case o.Shared != nil && want.Node.Name != "" && !o.Goal.Layout.Origins.Adopted(): // the signer of adopted kubelets is unknown
		return foreignCert(cert, o.Shared.CA.Cert, want.Node.Name)
	}
	return ""
}

// foreignCert returns why a kubelet's client certificate is not valid for this node, or "".
func foreignCert(cert *x509.Certificate, ca []byte, node string) string {
	switch {
	case !signed(cert, ca):
		return "its client certificate was not issued by this cluster's CA"
	case cert.Subject.CommonName != "system:node:"+node:
		return "its client certificate does not match this node's name"
	}
	return ""
}

// signed reports whether a certificate is signed by one of the CAs in a PEM bundle.
func signed(cert *x509.Certificate, bundle []byte) bool {
	return slices.ContainsFunc(pki.Certificates(bundle), func(ca *x509.Certificate) bool { return cert.CheckSignatureFrom(ca) == nil })
}
