package goal

import (
	"maps"
	"path"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/clone"
)

// expiryOnly returns the certificates of adopted units, given a map from certificate path to key path. Only their expiry is checked.
func expiryOnly(keys map[string]string) (out []pki.Cert) {
	for _, at := range slices.Sorted(maps.Keys(keys)) {
		out = append(out, pki.Cert{Name: path.Base(at), Path: at, KeyPath: keys[at], Issuer: pki.AnyCA, OnlyEnd: true})
	}
	return out
}

// memberCerts returns the certificates of a host's adopted etcd unit. A path that contains another host's name serves as the pattern for
// this host's path.
func (g *Goal) memberCerts(h *Host) []pki.Cert {
	a := g.File.Spec.Adopted
	if !h.Node.Etcd {
		return nil
	}
	own := map[string]string{}
	for cert, key := range a.Certificates {
		owner := ""
		for _, name := range a.Hosts {
			if len(name) > len(owner) && clone.NamedAfter(cert, name) {
				owner = name
			}
		}
		if owner != "" {
			cert, key = clone.PathFor(cert, owner, h.Node.Name), clone.PathFor(key, owner, h.Node.Name)
		}
		own[cert] = key
	}
	delete(own, g.Layout.PKI.EtcdClient.Cert) // it is among the host's other certificates
	return expiryOnly(own)
}

// HasUnitCerts reports whether adopted units on a host have certificates.
func (g *Goal) HasUnitCerts(h *Host) bool {
	rendered := slices.ContainsFunc(h.Certs, func(c pki.Cert) bool { return c.Name == pki.EtcdPeer && !c.OnlyEnd })
	return g.Layout.Origins.Cloned(model.Kubelet) || h.Node.Etcd && !rendered
}
