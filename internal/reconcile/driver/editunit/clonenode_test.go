package editunit

import (
	"os"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
)

// A kubelet rotates its certificate only if the path is a symlink.
func TestCurrentIsALink(t *testing.T) {
	dir := t.TempDir()
	at := filepath.Join(dir, "kubelet-client-current.pem")
	remotetest.CreateFiles(t, dir, map[string]string{"kubelet-client-current.pem": "somebody's"})
	h, kept := hosttest.Local("w2"), map[string]string{}
	e := remote.Env{Host: h, Keep: func(path, at string) { kept[path] = at }}
	for range 2 { // as after an interruption
		if err := writeLinked(t.Context(), e, []host.File{{Path: at, Content: []byte("new")}, {Path: dir + "/ca.pem"}}); err != nil {
			t.Fatal(err)
		}
	}
	first := filepath.Join(dir, "kubelet-client-first.pem")
	if to, err := os.Readlink(at); err != nil || to != first {
		t.Errorf("it leads to %q: %v", to, err)
	}
	if f, _ := h.File(first); string(f.Content) != "new" {
		t.Errorf("there is %q", f.Content)
	}
	if old, err := os.ReadFile(kept[at]); err != nil || string(old) != "somebody's" {
		t.Errorf("the old one: %q, %v", old, err)
	}
}

// The pod CIDR of a host that is down is not free.
func TestSharesOfSilentHosts(t *testing.T) {
	var services [model.NumComponents]*service.Service
	services[model.Containerd] = &service.Service{}
	hosts := map[model.HostID]*goal.Host{"w1": {Services: services}, "w2": {Services: services}}
	e := remote.Env{Goal: &goal.Goal{Want: model.New("t"), Hosts: hosts},
		On: func(model.HostID) host.Host { return nil }}
	for id := range e.Goal.Hosts {
		e.Goal.Want.Put(id, model.Host{})
	}
	if _, nth := podCIDRs(t.Context(), e, "/etc/cni/net.d/", "w2"); nth != -1 {
		t.Errorf("w1 is off, and w2 gets the free share %d", nth)
	}
}
