package goal

import (
	"maps"
	"path"
	"slices"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/clone"
)

// endOnly are certificates of adopted units, given with the files of their keys. Only their expiry is checked.
func endOnly(keys map[string]string) (out []pki.Cert) {
	for _, at := range slices.Sorted(maps.Keys(keys)) {
		out = append(out, pki.Cert{Name: path.Base(at), Path: at, KeyPath: keys[at], Issuer: pki.AnyCA, OnlyEnd: true})
	}
	return out
}

// memberCerts are the certificates of a host's adopted etcd unit. A file that is named after another host is not this
// host's, but tells what its own is called.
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
	return endOnly(own)
}
