package goal

import (
	"path"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
)

// A kubelet that was outdated at adoption stays so until an upgrade, which includes it even after the API servers are done.
func TestAdoptedKubeletsFollowAnUpgradeOnly(t *testing.T) {
	sent := []string{build(t, convertFile, nil).VersionLink("kubectl")}
	for name, c := range map[string]struct {
		seen map[model.HostID]HostTraits
		want string
	}{
		"unedited":      {seen: map[model.HostID]HostTraits{"cp1": {APIServer: "v1.36.3"}}},
		"a host joined": {seen: map[model.HostID]HostTraits{"cp2": {APIServer: "v1.36.3", Brought: sent}}},
		"etcd alone":    {seen: map[model.HostID]HostTraits{"cp1": {APIServer: "v1.36.3", Etcd: "3.6.5"}}},
		"edited":        {map[model.HostID]HostTraits{"cp1": {APIServer: "v1.35.4"}}, "v1.36.3"},
		"cut short":     {map[model.HostID]HostTraits{"cp1": {APIServer: "v1.36.3", Brought: sent}}, "v1.36.3"},
	} {
		if got := build(t, convertFile, c.seen).Want.Hosts["w1"].Components[model.Kubelet].Version; got != c.want {
			t.Errorf("%s: the worker's kubelet is to be %q, want %q", name, got, c.want)
		}
	}
}

func TestStaticPodsOnCRIOKeepTheirVersion(t *testing.T) {
	g := build(t, strings.Replace(convertFile, "{name: cp2,", "{name: cp2, criSocket: 'unix:///run/crio/crio.sock',", 1), nil)
	if cp1, cp2 := g.Want.Hosts["cp1"].Pinned, g.Want.Hosts["cp2"].Pinned; cp1 != "" || cp2 == "" {
		t.Errorf("with containerd %q, with CRI-O %q", cp1, cp2)
	}
}

func TestOnlyOwnUpgradesAreTakenBack(t *testing.T) {
	sent := []string{path.Join(build(t, convertFile, nil).Layout.Own.Versions, "kubectl@v1.36.8")}
	for _, is := range []HostTraits{{APIServer: "v1.36.8"}, {APIServer: "v1.36.3", Etcd: "3.6.9"}, {APIServer: "v1.36.8", Brought: sent}} {
		if why := build(t, convertFile, map[model.HostID]HostTraits{"cp1": is}).Want.Hosts["cp1"].Pinned; (why == "") != (is.Brought != nil) {
			t.Errorf("%s, etcd %s, sent %v: %q", is.APIServer, is.Etcd, is.Brought, why)
		}
	}
}

func TestAddonsFollowAReplacedControlPlane(t *testing.T) {
	now := build(t, convertFile, nil).VersionLink("kubectl")
	for want, brought := range map[bool][]string{false: {now}, true: {now, path.Join(path.Dir(now), "kubectl@v1.35.4")}} {
		g := build(t, convertFile, map[model.HostID]HostTraits{"cp1": {Blank: true}, "cp2": {APIServer: "v1.36.3", Brought: brought}})
		if _, follows := g.Want.Addons[ProxyAddon]; follows != want {
			t.Errorf("with %v, kube-proxy is upgraded: %t", brought, follows)
		}
	}
}
