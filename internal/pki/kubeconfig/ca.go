package kubeconfig

import (
	"encoding/base64"
	"regexp"
)

var caData = regexp.MustCompile(`(certificate-authority-data"?:[ \t]*["']?)([A-Za-z0-9+/=]+)`)

// UpdateCAs passes each embedded CA bundle through update, which reports whether it changed it. Every other byte is preserved.
func UpdateCAs(text []byte, update func([]byte) ([]byte, bool)) (updated []byte, changed bool) {
	updated = caData.ReplaceAllFunc(text, func(field []byte) []byte {
		m := caData.FindSubmatch(field)
		old, _ := base64.StdEncoding.DecodeString(string(m[2])) // what cannot be decoded is no CA that update knows
		bundle, differs := update(old)
		if !differs {
			return field
		}
		changed = true
		return []byte(string(m[1]) + base64.StdEncoding.EncodeToString(bundle))
	})
	return updated, changed
}
