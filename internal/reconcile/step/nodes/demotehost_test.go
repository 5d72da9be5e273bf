package nodes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/testenv"
)

// demotionEnv is the environment of cp2, at 192.0.2.2.
func demotionEnv(h host.Host, inv inventory.Inventory) remote.Env {
	g := &goal.Goal{Layout: layout.Systemd()}
	g.Base.Spec.ControlPlaneEndpoint = "127.0.0.1:8443"

	at := func(address string) model.HostID {
		if strings.Contains(address, "192.0.2.2:") {
			return "cp2"
		}
		return ""
	}
	return remote.Env{Host: h, Goal: g, At: at, Inventories: map[model.HostID]inventory.Inventory{"cp2": inv}}
}

func TestIsOwnServer(t *testing.T) {
	e := demotionEnv(hosttest.New("cp2"), inventory.Inventory{})
	for server, want := range map[string]bool{
		"https://127.0.0.1:6443": true,
		"https://192.0.2.2:6443": true,
		"[::1]:8080":             true,
		"https://127.0.0.1:8443": false,
		"https://192.0.2.1:6443": false,
		"192.0.2.1:8080":         false,
		"":                       false,
	} {
		if got := isOwnServer(e, server); got != want {
			t.Errorf("%q: got %v, want %v", server, got, want)
		}
	}
}

// readOnly runs its scripts on this machine, and refuses to write files.
type readOnly struct{ host.Host }

func (h readOnly) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	return host.Local(h.Name()).Run(ctx, c)
}

func (readOnly) WriteFiles(context.Context, []host.File) ([]string, error) {
	return nil, errors.New("a file would have been written")
}

func TestDemotionRefusesClientsOfTheInsecurePort(t *testing.T) {
	for _, server := range []string{"http://127.0.0.1:8080", "HTTP://127.0.0.1:8080", "127.0.0.1:8080", "localhost:8080", "192.0.2.2:8080"} {
		path := filepath.Join(t.TempDir(), "kubeconfig")
		text := "apiVersion: v1\nkind: Config\nclusters:\n- name: local\n  cluster:\n    server: " + server + "\n"
		testenv.CreateFile(t, path, text, 0o600)

		var inv inventory.Inventory
		inv.Components[model.Kubelet].Files = []inventory.File{{Path: path, Kubeconfig: []byte(text)}}

		err := leaveOwnServer(t.Context(), demotionEnv(readOnly{hosttest.New("cp2")}, inv), model.Kubelet)
		testenv.Contains(t, fmt.Sprint(err), "has the insecure port "+server)
	}
}

func TestKubeconfigsInUse(t *testing.T) {
	regular := inventory.File{Path: "/kubelet.conf", Kubeconfig: []byte("{}")}
	bootstrap := inventory.File{Path: "/bootstrap.conf", Kubeconfig: []byte("{}"), Bootstrap: true}

	for want, files := range map[string][]inventory.File{regular.Path: {bootstrap, regular}, bootstrap.Path: {bootstrap}} {
		if got := kubeconfigsInUse(inventory.Service{Files: files}); !slices.Equal(got, []string{want}) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestDemotionNeedsACompleteInventory(t *testing.T) {
	e := demotionEnv(hosttest.New("cp2"), inventory.Inventory{Incomplete: true})
	if err := (StopControlPlane{}).Do(t.Context(), e); !errors.Is(err, inventory.ErrIncomplete) {
		t.Errorf("got %v", err)
	}
}
