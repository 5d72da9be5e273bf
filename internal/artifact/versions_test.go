package artifact

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
)

func TestResolve(t *testing.T) {
	for _, k := range []string{"v1.36.3", "1.36.3"} {
		v, err := Resolve(k, map[string]string{"runc": "v1.3.6"})
		if err != nil {
			t.Fatal(err)
		}
		want := Versions{Kubernetes: "v1.36.3", Etcd: "3.6.8", Containerd: "2.2.3", Runc: "1.3.6", CNI: "1.9.1",
			CoreDNS: "1.14.2", Crictl: "1.36.0", Pause: "3.10.2", MetricsServer: "0.9.0"}
		if v != want {
			t.Errorf("Resolve(%s) = %+v, want %+v", k, v, want)
		}
	}
}

func TestResolveRefuses(t *testing.T) {
	for _, c := range []struct {
		kubernetes string
		overrides  map[string]string
		want       string
	}{
		{"v1.13.1", nil, "known versions: v1.14, v1.15, "},
		{"latest", nil, "expected the form " + DefaultKubernetes},
		{"v1.36", nil, "expected the form " + DefaultKubernetes},
		{"v1.36.3", map[string]string{"ectd": "3.6.8"}, `unknown component "ectd"; known components: etcd,`},
		{"v1.36.3", map[string]string{"kubernetes": "v1.35.4"}, "unknown component"},
		{"v1.36.3", map[string]string{"etcd": "../x"}, "is not a version; expected the form 3.6.8"},
	} {
		if _, err := Resolve(c.kubernetes, c.overrides); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Resolve(%s, %v): %v, want …%s…", c.kubernetes, c.overrides, err, c.want)
		}
	}
}

func TestEveryOverridableHasAVersion(t *testing.T) {
	for _, minor := range release.Known() {
		for _, c := range overridable() {
			if release.Set(minor)[c] == "" {
				t.Errorf("%s: no version of %s", minor, c)
			}
		}
	}
}

func TestEveryProgramHasARecipe(t *testing.T) {
	for _, program := range slices.Concat(SystemdNames(), KubeadmNames()) {
		r, err := recipeOf(componentOf(program))
		if err != nil {
			t.Error(err)
		}
		if got := len(r.pick([]string{program})); got != 1 {
			t.Errorf("%s: the recipe of %s builds it %d times", program, r.component, got)
		}
	}
	for _, img := range images {
		for _, p := range img.programs {
			if componentOf(p) == "" {
				t.Errorf("image %s: unknown program %s", img.name, p)
			}
		}
	}
}

// A bundle created with --from is named after the target version, and also serves the intermediate ones.
func TestAStopFindsTheBundleOfItsWay(t *testing.T) {
	a := Auto{beside: t.TempDir()}
	at := func(version string) string {
		return filepath.Join(a.beside, BundleName(Versions{Kubernetes: version}, "amd64"))
	}
	if err := errors.Join(os.WriteFile(at("v1.33.4"), nil, 0o600), os.WriteFile(at("v1.36.3"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for stop, of := range map[string]string{"v1.33.4": "v1.33.4", "v1.34.3": "v1.36.3", "v1.37.3": "v1.37.3"} {
		if got := a.bundle(Versions{Kubernetes: stop}, "amd64"); got != at(of) {
			t.Errorf("%s looks for %s", stop, got)
		}
	}
}
