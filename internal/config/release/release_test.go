package release

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// A newer quorate must not change the component versions of an unedited cluster file. Add lines here at each release.
func TestReleasedSetsStay(t *testing.T) {
	for minor, of := range map[string][3]string{
		"v1.33.4": {"3.6.5", "1.12.1", "3.10.1"}, "v1.34.3": {"3.6.5", "1.12.1", "3.10.1"},
		"v1.35.4": {"3.6.6", "1.13.1", "3.10.1"}, "v1.36.99": {"3.6.8", "1.14.2", "3.10.2"},
	} {
		want := map[string]string{"etcd": of[0], "coredns": of[1], "pause": of[2], "containerd": "2.2.3", "runc": "1.3.4", "cni": "1.9.1",
			"crictl": "1.36.0", "metrics-server": "0.9.0"}
		if got := Set(minor); !maps.Equal(got, want) {
			t.Errorf("%s has %v, and was released with %v", minor, got, want)
		}
	}
}

func TestWay(t *testing.T) {
	e5, e6 := Newest("etcd", "3.5"), Newest("etcd", "3.6")
	for name, way := range map[string][]Target{ // the running versions, then each upgrade step
		"nothing runs": {{}, {"v1.36.3", "3.6.8"}},
		"one minor":    {{"v1.35.4", "3.6.6"}, {"v1.36.3", "3.6.8"}},
		"back":         {{"v1.37.3", "3.7.1"}, {"v1.34.3", "3.6.5"}},
		"too old":      {{"v1.9.3", "3.1.1"}, {"v1.34.3", "3.6.5"}},
		"etcd 3.4":     {{"v1.21.2", "3.4.13"}, {"v1.22.17", "3.5.33"}, {"v1.23.17", "3.5.33"}, {"v1.24.3", e5}, {"v1.24.3", "3.6.5"}},
		"newer etcd":   {{"v1.36.3", "3.6.99"}, {"v1.37.3", "3.6.99"}, {"v1.37.3", "3.7.1"}},
		"forgotten": {{"v1.30.3", "3.5.12"}, {"v1.31.4", e5}, {Newest("kubernetes", "1.32"), e5}, {"v1.33.4", e5}, {"v1.33.4", e6},
			{"v1.33.4", "3.7.1"}},
	} {
		if got := Path(way[0], way[len(way)-1], []string{"1.31.4", "v1.33.1"}); !slices.Equal(got, way[1:]) {
			t.Errorf("%s: %q, want %q", name, got, way[1:])
		}
	}
}

func TestDefaultEtcdAcceptsItsAPIServer(t *testing.T) {
	for _, minor := range Known() {
		if etcd := Set(minor)["etcd"]; EtcdMayReject(minor, etcd) {
			t.Errorf("%s has etcd %s", minor, etcd)
		}
	}
	if !EtcdMayReject("v1.23.17", "3.5.37") {
		t.Error("etcd 3.5.37 is allowed with Kubernetes 1.23")
	}
}

func TestAdvice(t *testing.T) {
	last := "v" + Known()[len(Known())-1]
	for _, c := range [][3]string{
		{"kubernetes", "v1.30.14", "no longer maintained upstream"}, {"kubernetes", last + ".99", ""}, {"kubernetes", "unknown", ""},
		{"etcd", "3.6.13", "TLS"}, {"etcd", "3.6.14", "a newer patch"}, {"etcd", "3.99.0", ""},
		{"containerd", "2.2.10", "2.2 is no longer maintained upstream; set artifacts.versions.containerd: " + Recommended("containerd")},
		{"runc", "1.3.7", "1.3 is no longer maintained"}, {"runc", "1.99.0", ""}, {"containerd", "1.7.28", ""}, {"kubelet", "v1.30.1", ""},
	} {
		if got := Advice(c[0], c[1]); !strings.Contains(got, c[2]) || c[2] == "" && got != "" {
			t.Errorf("%s %s: %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestPatchWithoutAModuleIsOnlyAdvised(t *testing.T) {
	defer func(table string) { newest = table }(newest)
	module, released := "v"+Latest()+".4", "v"+Latest()+".13"
	newest = "kubernetes " + module + " " + released
	if got := Newest("kubernetes", Latest()); got != module {
		t.Errorf("quorate chooses %s, want %s", got, module)
	}
	if got := Advice("kubernetes", module); !strings.HasSuffix(got, released) {
		t.Errorf("the advice does not name %s: %q", released, got)
	}
}
