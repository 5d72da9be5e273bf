package goal

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// NoCARotation returns why the file rules out rotating a CA, or "" if it does not.
func (g *Goal) NoCARotation(key model.Key) string {
	at := g.Layout.PKI
	switch {
	case policyOf(g.File).clonesUnits:
		return "quorate cannot rotate the CAs of a cluster of hand-written units"
	case key == model.KubernetesCA && at.KeyElsewhere:
		return "its key is not stored on the hosts (spec.pki.caKeyFile)"
	case key != model.EtcdCA:
		return ""
	}
	for _, h := range g.Hosts {
		managed := slices.ContainsFunc(h.Certs, func(c pki.Cert) bool { return c.Name == pki.EtcdPeer && !c.OnlyEnd })
		if h.Node.Etcd && !managed {
			return "etcd is external or an adopted systemd unit, and quorate does not know every file that has its CA"
		}
	}
	return ""
}
