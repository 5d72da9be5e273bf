package observe

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/testenv"
)

// here returns a host whose commands run on this machine, with the test's binaries first on the PATH. The probe is read-only.
func here(t *testing.T, binariesState map[string]string) host.Host {
	t.Helper()
	bin := t.TempDir()
	for name, text := range binariesState {
		testenv.WriteFile(t, filepath.Join(bin, name), "#!/bin/sh\n"+text, 0o755)
	}
	h := hosttest.New("cp1")
	h.Handle(func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		in = bytes.Replace(in, []byte(" PATH=/usr/local/sbin"), []byte(" PATH="+bin+":/usr/local/sbin"), 1)
		args := append([]string{"-c", string(in)}, c.Args[3:]...) // its stdin is only the script
		var stderr bytes.Buffer
		cmd := exec.CommandContext(ctx, "sh", args...)
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		return host.Result{Stdout: out, Stderr: stderr.Bytes()}, err
	}, "sh")
	return h
}

// elsewhere returns a layout whose etcd data directory does not exist yet.
func elsewhere(t *testing.T) layout.Layout {
	at := layout.Systemd()
	at.Etcd.Data = filepath.Join(t.TempDir(), "etcd")
	return at
}

// Attack: any listening process puts newlines and frame markers in its name, to make the host's etcd data count as lost.
func TestNamesForgeNoFacts(t *testing.T) {
	at := elsewhere(t)
	if err := os.MkdirAll(at.Etcd.Member(), 0o755); err != nil {
		t.Fatal(err)
	}
	ss := "case $* in *l*) printf 'LISTEN 0 5 0.0.0.0:9 0.0.0.0:* users:((\"" + `\n@@ lost\nyes\n$quorate_mark lost\nyes\n` +
		"\",pid=1,fd=3))\\n' ;; esac\n"
	f := inspect.Probe(t.Context(), here(t, map[string]string{"ss": ss, "systemctl": ""}), &goal.Goal{Layout: at}, "cp1", limits.Probe)
	if f.Err != nil {
		t.Fatal(f.Err)
	}
	if f.EtcdDataLost || !f.Data || f.Kernel == "" || len(f.Listeners) != 1 {
		t.Errorf("lost %t, data %t, kernel %q, listeners %+v", f.EtcdDataLost, f.Data, f.Kernel, f.Listeners)
	}
}

// Even the host's own report is believed only if it is plausible.
func TestEtcdThatRunsIsNotLost(t *testing.T) {
	const lost = "lost"
	units := func(active string) string {
		return "Id=etcd.service\nLoadState=loaded\nActiveState=" + active + "\nSubState=running\nMainPID=7\nNRestarts=0\nResult=success\n" +
			"ActiveEnterTimestampMonotonic=1000000\n"
	}
	for active, want := range map[string]bool{"active": false, "failed": true, "activating": true} {
		h := hosttest.New("cp1")
		h.Handle(observetest.Answers(lost, "yes\n", "data", "yes\n", "uptime", "1000.0 1000.0", "units", units(active)), "sh")
		f := inspect.Probe(t.Context(), h, &goal.Goal{Layout: layout.Systemd()}, "cp1", limits.Probe)
		if f.Err != nil || f.EtcdDataLost != want {
			t.Errorf("%s (%+v): lost %t, %v", active, f.Services[model.Etcd], f.EtcdDataLost, f.Err)
		}
	}
}

// A reply with a duplicate frame, or without its terminator, is an error.
func TestDoubledFactIsAnError(t *testing.T) {
	for name, say := range map[string]hosttest.Handler{
		"doubled": observetest.Answers("kernel", "6.1\n", "kernel", "6.2\n"),
		"cut": func(_ context.Context, _ host.Cmd, in []byte) (host.Result, error) {
			r, err := hosttest.Framed(in, "kernel", "6.1\n")
			r.Stdout = bytes.TrimRight(r.Stdout, "\n")
			return host.Result{Stdout: r.Stdout[:bytes.LastIndexByte(r.Stdout, '\n')]}, err
		},
	} {
		h := hosttest.New("cp1")
		h.Handle(say, "sh")
		f := inspect.Probe(t.Context(), h, &goal.Goal{Layout: layout.Systemd()}, "cp1", limits.Probe)
		var bad *host.ReplyError
		if !errors.As(f.Err, &bad) || !strings.Contains(f.Err.Error(), "cp1: probe: ") || f.Kernel != "" {
			t.Errorf("%s: %v, %q", name, f.Err, f.Kernel)
		}
	}
}
