package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
)

// Attack: a binary is modified on a host, to pass for the one that was installed.
func TestChangedBinary(t *testing.T) {
	const sum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	const other = "4355a46b19d348dc2f57c046f8ef63d4538ebb936000f3c9ee954a27460dd865"
	at := layout.Systemd()
	link := at.Binary("runc")
	want := &goal.Host{Binaries: map[string]artifact.File{link: {Name: "runc"}}}
	seen := func(is string) inspect.Facts {
		h := hosttest.New("cp1")
		h.Handle(observetest.Answers("links", link+" /opt/runc@1\n", "programs", is+" "+link+"\n",
			"stored", link+"\n/var/store/sha256/"+sum+"/runc\n"), "sh")
		f := inspect.Probe(t.Context(), h, &goal.Goal{Layout: at}, "cp1", limits.Probe)
		if f.Err != nil {
			t.Fatal(f.Err)
		}
		return f
	}
	g := &goal.Goal{Layout: at}
	as, changed := binariesState(g, want, seen(sum)), binariesState(g, want, seen(other))
	if digest, known := changed.Get(); !known || as.Is(digest) || !strings.Contains(changed.Why(), "runc changed") || as.Why() != "" {
		t.Errorf("as it was installed %v, changed %v", as, changed)
	}
}

// quorate-lb must be the one that ships with this quorate, or it may not understand its configuration. Another build of any other
// binary is not a change.
func TestOtherBuild(t *testing.T) {
	g := &goal.Goal{Layout: layout.Systemd()}
	for name, differs := range map[string]bool{artifact.Balancer: true, "runc": false} {
		at := g.Layout.Binary(name)
		binary := artifact.File{Name: name}
		binary.SHA256 = "new"
		seen := func(sum string) model.Known[string] {
			return binariesState(g, &goal.Host{Binaries: map[string]artifact.File{at: binary}}, inspect.Facts{
				Links: map[string]string{at: g.VersionLink(name)}, Stored: map[string]string{at: "/store/sha256/" + sum + "/" + name}})
		}
		if model.Differs(seen("old"), seen("new")) != differs || seen("new").Why() != "" {
			t.Errorf("%s: the old build is %v, and the new one %v", name, seen("old"), seen("new"))
		}
	}
}

// An uploaded binary counts as installed while its component still runs the previous one, because the component's own step switches the
// symlink.
func TestBinaryStagedBesideTheOld(t *testing.T) {
	g := &goal.Goal{Layout: layout.Systemd()}
	g.Artifacts.Versions.Kubernetes = "v1.36.3"
	at, to := g.Layout.Binary("kubelet"), g.VersionLink("kubelet")
	want := &goal.Host{Binaries: map[string]artifact.File{at: {Name: "kubelet"}}}
	want.Services[model.Kubelet] = &service.Service{Version: "v1.36.3"}
	old := map[string]string{at: strings.Replace(to, "v1.36.3", "v1.35.4", 1)}
	moved := binariesState(g, want, inspect.Facts{Links: map[string]string{at: to}, Brought: []string{to}})
	if got := binariesState(g, want, inspect.Facts{Links: old, Brought: []string{to}}); got != moved {
		t.Errorf("brought: %v, want %v", got, moved)
	}
	if got := binariesState(g, want, inspect.Facts{Links: old}); got == moved {
		t.Error("a program that is not there counts as there")
	}
}

// Unknown never means absent: a reply that lacks the images or the services does not mean that the host has none.
func TestUnknownIsNotAbsent(t *testing.T) {
	see := func(parts ...string) inspect.Facts {
		h := hosttest.New("cp1")
		h.Handle(observetest.Answers(parts...), "sh")
		return inspect.Probe(t.Context(), h, &goal.Goal{Layout: layout.Systemd()}, "cp1", limits.Probe)
	}
	f := see("unasked", "Failed to connect to bus\nit failed\n")
	if f.Err == nil || !strings.Contains(f.Err.Error(), "systemd does not respond: Failed to connect to bus") {
		t.Errorf("without systemd: %v", f.Err)
	}
	if f = see("images", "a\n", "imageless", ""); f.Err != nil || len(f.Images) != 1 || f.ImagesErr != "" {
		t.Errorf("%+v", f)
	}
	if f = see("images", "", "imageless", "containerd is not running\n"); f.ImagesErr != "containerd is not running" {
		t.Errorf("%q", f.ImagesErr)
	}
}
