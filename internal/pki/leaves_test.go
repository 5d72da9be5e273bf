package pki

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/util/goldentest"
)

func TestLeavesGolden(t *testing.T) {
	var b strings.Builder
	for _, n := range []topology.Node{cp1, w1, e1} {
		fmt.Fprintf(&b, "# %s\n", n.Name)
		for _, c := range leaves(t, n, testContext("")) {
			fmt.Fprintf(&b, "%s (%s CA) %s %s\n  %s\n", c.Name, c.Issuer, c.Path, c.KeyPath, c.Spec())
		}
	}
	golden(t, "leaves.txt", b.String())
}

func TestLeavesRefuseABadServiceRange(t *testing.T) {
	if _, err := Leaves(cp1, Inputs{ServiceCIDR: "10.96.0.0"}); err == nil || !strings.Contains(err.Error(), "serviceCIDR") {
		t.Error(err)
	}
	if _, err := Leaves(w1, Inputs{}); err != nil {
		t.Errorf("a worker needs no service range: %v", err)
	}
}

func TestEndpointIsASAN(t *testing.T) {
	for endpoint, want := range map[string]string{
		"api.x:8443": `"api.x"`, "10.9.9.9:6443": `"10.9.9.9"`, "[fd00::9]:6443": `"fd00::9"`,
		"api.y": `"api.y"`, "[fd00::8]": `"fd00::8"`,
	} {
		cl := testContext("")
		cl.Endpoint = endpoint
		if spec := leaves(t, cp1, cl)[0].Spec(); !strings.Contains(spec, want) {
			t.Errorf("%s: no %s in %s", endpoint, want, spec)
		}
	}
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	goldentest.Check(t, "testdata/"+name, got)
}
