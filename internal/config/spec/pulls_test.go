package spec

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestImagePullKeys(t *testing.T) {
	const file = `{apiVersion: quorate.dev/v1alpha1, kind: Cluster, metadata: {name: a}, spec: {kubernetes: {version: v1.36.3},
  controlPlaneEndpoint: "a.example:8443", hosts: [{name: a, address: 10.0.0.1, roles: [control-plane]}], imagePulls: %s}}`
	for keys, want := range map[string]string{
		`{proxy: "http://[fd00::1]:3128", noProxy: [.a.test, 10.0.0.0/8], mirrors: {"b.test:5000": ["https://c.test/v2/b"]}}`: "<nil>",

		`{proxy: "http://me:hidden@a.test"}`:            "user name or password",
		`{proxy: "a.test:3128"}`:                        "not a plain HTTP(S) URL",
		`{proxy: "http://a.test", noProxy: ["a $b"]}`:   "not a single name",
		`{mirrors: {"../a": ["https://c.test"]}}`:       "not a registry's name",
		`{mirrors: {docker.io: ["https://c.test/\""]}}`: "not a plain HTTP(S) URL",
	} {
		at := filepath.Join(t.TempDir(), "c.yaml")
		if err := os.WriteFile(at, fmt.Appendf(nil, file, keys), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := Load(at); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "hidden") {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
}
