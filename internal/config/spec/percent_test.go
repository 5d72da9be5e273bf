package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestMaxUnavailable(t *testing.T) {
	text := "apiVersion: quorate.dev/v1alpha1\nkind: Cluster\nmetadata: {name: t}\nspec:\n  kubernetes: {version: v1.36.3}\n" +
		"  controlPlaneEndpoint: api.t.example:8443\n  hosts:\n    - {name: cp1, address: 192.0.2.1, roles: [control-plane]}\n"
	for i := range 11 {
		text += fmt.Sprintf("    - {name: w%d, address: 192.0.2.%d, roles: [worker]}\n", i, 10+i)
	}
	for value, want := range map[string]struct {
		batch  int // 0: invalid
		stored string
	}{"20%": {3, "20%"}, "100%": {11, "100%"}, "4": {4, "4"}, `"4"`: {4, "4"}, "0": {}, "0%": {}, "120%": {}, "half": {}, "-1": {}} {
		c, _, err := Parse("t.yaml", []byte(text+"  upgrade: {maxUnavailable: "+value+"}\n"))
		if (err != nil) != (want.batch == 0) {
			t.Errorf("%s: %v", value, err)
		}
		if err != nil {
			continue
		}
		out, _ := Marshal(c)
		_, stored, _ := strings.Cut(string(out), "maxUnavailable: ")
		if stored, _, _ = strings.Cut(stored, "\n"); c.Spec.Batch() != want.batch || stored != want.stored {
			t.Errorf("%s: batches of %d, stored as %q", value, c.Spec.Batch(), stored)
		}
	}
}
