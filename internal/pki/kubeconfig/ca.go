package kubeconfig

import (
	"bytes"

	"quorate.dev/quorate/internal/node/edit"
)

// UpdateCAs passes each embedded CA bundle through update, which reports whether it changed it. Invalid YAML is left alone.
func UpdateCAs(text []byte, update func([]byte) ([]byte, bool)) (updated []byte, changed bool) {
	updated, err := edit.ReplaceData(text, edit.CAData, func(old []byte) []byte {
		if bundle, differs := update(old); differs {
			return bundle
		}
		return old
	})
	if err != nil {
		return text, false
	}
	return updated, !bytes.Equal(updated, text)
}
