package setup

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

func TestPullScript(t *testing.T) {
	for crictl, want := range map[string]string{
		"echo Image is up to date":                    "pulled",
		"exec sleep 60":                               "no data arrived within 1 s",
		`echo blob >"${0%/*}/data"; sleep 2`:          "pulled",
		`echo blob >"${0%/*}/data"; exec sleep 60`:    "the pull took more than 8 s",
		`echo layer-1 >"${0%/*}/data"; exec sleep 60`: "no data arrived within 2 s",
		`for i in 1 2 3 4 5 6; do echo "layer-1 $i" >"${0%/*}/data"; sleep 0.7; done`:  "pulled",
		`echo 'msg="resolve \"a/b:1\": dial tcp: network is unreachable"' >&2; exit 1`: "dial tcp: network is unreachable",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			at := layout.Kubeadm()
			at.Bin = t.TempDir()
			write := exec.Command("sh", "-c", `printf '#!/bin/sh\n%s\n' "$1" >crictl; printf '#!/bin/sh\ncat "${0%%/*}/data"\n' >ctr; chmod +x c*`,
				"sh", crictl) // in another process, so that no parallel test inherits a script that is open for writing
			write.Dir = at.Bin
			if err := os.WriteFile(filepath.Join(at.Bin, "data"), nil, 0o644); err != nil || write.Run() != nil {
				t.Fatal("cannot write the scripts", err)
			}
			out, err := exec.Command("sh", "-euc", at.Script(pullText), "sh", "a/b:1", "1", "2", "8").Output()
			if got := pullError(string(out)); err != nil || got != want {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
}

func TestTryPullsGivesUpOnARepositoryThatFails(t *testing.T) {
	replies := map[string]string{"a/new:1": "a/new:1: not found", "a/old:1": "pulled", "b/x:1": "no data arrived within 8 s",
		"b/y:1": "pulled"}
	node := hosttest.New("w1")
	node.Handle(func(_ context.Context, c host.Cmd, stdin []byte) (host.Result, error) {
		for image, reply := range replies {
			if strings.Contains(fmt.Sprint(c.Args, string(stdin)), image) {
				return hosttest.Framed(stdin, "output", reply+"\n")
			}
		}
		return host.Result{}, fmt.Errorf("unexpected command %q", c.Args)
	})
	var output []string
	var s Images
	s.ID = "w1"
	e := remote.Env{Host: node, Say: func(format string, args ...any) { output = append(output, fmt.Sprintf(format, args...)) }}
	missing, err := s.tryPulls(t.Context(), e, &goal.Host{}, []string{"a/new:1", "a/old:1", "b/x:1", "b/y:1"})
	if err != nil || !slices.Equal(missing, []string{"a/new:1", "b/x:1", "b/y:1"}) || len(output) != 4 || output[1] != "w1: pulled a/old:1" {
		t.Errorf("missing %v, said %q: %v", missing, output, err)
	}
}

func TestOnlyMissingImagesAreImported(t *testing.T) {
	e, scripts := remotetest.Recording()
	e.Have.Edit("cp1", func(h *model.Host) { h.Images = model.Is(model.SetOf("etcd:1", "flannel:1")) })
	e.Goal.Artifacts.PluginImages = []string{"flannel:1"}
	h := &goal.Host{Images: []string{"etcd:1", "flannel:1", "kube-proxy:2"}}
	h.Built.PluginImages = artifact.File{Name: "network.tar"}
	var asked []string
	h.Built.Subset = func(_ context.Context, _ artifact.File, refs []string) (artifact.File, []string, error) {
		asked = refs
		return artifact.File{Name: "part.tar"}, refs, nil
	}
	// The files have no digests, so the first one to be uploaded is named in an error.
	err := Images{Host: precond.On("cp1", &model.Host{})}.importMissing(t.Context(), e, h)
	if !slices.Equal(asked, []string{"kube-proxy:2"}) || !strings.Contains(fmt.Sprint(err), "part.tar") {
		t.Errorf("asked for %v, ran %q: %v", asked, *scripts, err)
	}
}
