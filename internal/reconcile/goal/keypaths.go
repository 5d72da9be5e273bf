package goal

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// KeyPaths returns the paths of a key's files, and of a component's copies of them. A service that reloads has none, because its start
// time says nothing about what it has read.
func (h *Host) KeyPaths(v model.Component, key model.Key) (paths []string) {
	if h.Services[v] == nil || h.Services[v].Reload {
		return nil
	}
	if at := h.Inputs.Layout.Kubelet; v == model.Kubelet {
		issued, _ := component.KubeletClientFiles(at, nil, nil)
		paths = append(paths, at.Kubeconfig, issued.Path)
	}
	for _, f := range (pki.Shared{}).KeyFiles(key, h.Inputs.Layout.PKI) {
		paths = append(paths, f.Path)
		for _, c := range h.Services[v].Copies {
			if c.From == f.Path {
				paths = append(paths, c.To)
			}
		}
	}
	return paths
}

// AllKeyPaths returns the KeyPaths of all keys and of the components that read them, and the certificates that StartupCertFlags may name.
func (h *Host) AllKeyPaths() (paths []string) {
	if len(h.StartupCertFlags()) > 0 {
		paths = lists.Map(h.Certs, func(c pki.Cert) string { return c.Path })
	}
	for key := range model.NumKeys {
		for _, v := range key.Readers() {
			paths = lists.Add(paths, h.KeyPaths(v, key)...)
		}
	}
	return paths
}

// withCA adds what a host's components need once the Kubernetes CA has changed, given the files that were observed on the host.
func (g *Goal) withCA(in *component.Inputs, files map[string][]byte) {
	at := g.Layout.PKI.CA
	if in.Self.LoadBalancer && g.caChanged {
		in.CADigest = host.Sum(files[at.Cert])[:16]
	}
	ca := pki.Signer{Key: files[at.Key]}
	in.CARotated, in.TwoCAs = ca.Rotated(), ca.Generation().Phase() != model.OneKey
}

// learnCA records whether the Kubernetes CA has changed since the cluster was created.
func (g *Goal) learnCA(seen map[model.HostID]HostTraits) {
	for _, t := range seen {
		g.caChanged = g.caChanged || pki.Signer{Key: t.Certs[g.Layout.PKI.CA.Key]}.Generation() > 0
	}
}
