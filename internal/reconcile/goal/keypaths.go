package goal

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// KeyPaths returns the paths of a key's files, and of a component's copies of them.
func (h *Host) KeyPaths(v model.Component, key model.Key) (paths []string) {
	if h.Services[v] == nil {
		return nil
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

// AllKeyPaths returns the KeyPaths of all keys and of the components that read them.
func (h *Host) AllKeyPaths() (paths []string) {
	for key := range model.NumKeys {
		for _, v := range key.Readers() {
			paths = append(paths, h.KeyPaths(v, key)...)
		}
	}
	return paths
}
