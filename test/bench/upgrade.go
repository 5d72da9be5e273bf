package main

import (
	"cmp"
	"context"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/test/benchlab"
)

// Versions that are quick to fetch: a base, the next minor version, and a later patch of that.
const older, nextMinor, nextPatch = "v1.33.4", "v1.34.0", "v1.34.3"

// upgrade upgrades three control plane nodes and two workers to the next minor version: with the steps in kubeadm's documentation,
// and with quorate in both flavours, followed by a patch upgrade.
func upgrade(ctx context.Context, b *bench) error {
	return b.repeat("upgrade", func() error {
		var script time.Duration
		err := b.onLab(ctx, 3, 2, func(ctx context.Context, l *benchlab.Lab) (err error) {
			script, err = upgradeByScript(ctx, l)
			return err
		})
		if err != nil {
			return err
		}
		b.add("upgrade 3+2 by a minor: the script of kubeadm's documented steps", "s", 0, script.Seconds())
		for _, flavour := range []string{"systemd", spec.FlavourKubeadm} {
			err = b.onLab(ctx, 3, 2, func(ctx context.Context, l *benchlab.Lab) error { return b.upgradeOnce(ctx, l, flavour, script) })
			if err != nil {
				break
			}
		}
		return err
	})
}

func (b *bench) upgradeOnce(ctx context.Context, l *benchlab.Lab, flavour string, script time.Duration) error {
	if err := cmp.Or(l.Set("flavour", flavour), l.Set("version", older)); err != nil {
		return err
	}
	if _, err := l.Apply(ctx); err != nil {
		return err
	}
	for _, to := range []struct {
		what, version string
		limit         float64
	}{{"minor", nextMinor, 150}, {"patch", nextPatch, 90}} {
		if err := l.Set("version", to.version); err != nil {
			return err
		}
		if _, err := l.Quorate(ctx, "artifacts", "build"); err != nil {
			return err
		}
		r, err := l.Apply(ctx, "--probe")
		if err != nil {
			return err
		}
		b.add(flavour+": upgrade 3+2 by a "+to.what, "s", to.limit, r.Took.Seconds())
		if to.version == nextMinor {
			b.add("  … "+flavour+": of the script", "×", 0.5, r.Took.Seconds()/script.Seconds())
		}
		if err := b.noticed(flavour+": version ", to.what, r.Out); err != nil {
			return err
		}
	}
	return nil
}

// upgradeByScript excludes the time for installing packages. It imports images on all hosts in parallel, as quorate does.
func upgradeByScript(ctx context.Context, l *benchlab.Lab) (time.Duration, error) {
	s, err := newScript(ctx, l, older)
	then := func(do func(context.Context) error) {
		if err == nil {
			err = do(ctx)
		}
	}
	on := func(name, text string) {
		then(func(ctx context.Context) error { _, err := s.on(ctx, name, text); return err })
	}
	then(s.importImages)
	then(s.steps)
	then(func(ctx context.Context) error { _, err := s.programs(ctx, nextMinor); return err })
	if err != nil {
		return 0, err
	}
	begun, verb := time.Now(), "apply -y "+nextMinor
	then(s.importImages)
	// The endpoint is cp1, whose API server restarts with its kubelet: a person would try again.
	const kubectl = "k() { for i in $(seq 120); do kubectl --kubeconfig /etc/kubernetes/admin.conf \"$@\" && return; sleep 1; done; " +
		"false; }; k "
	for _, name := range s.names {
		on(name, "ln -sf "+s.files["kubeadm"]+" /usr/bin/; kubeadm upgrade "+verb+" --ignore-preflight-errors=SystemVerification")
		verb = "node"
	}
	for _, name := range s.names {
		on("cp1", kubectl+"drain --ignore-daemonsets "+name)
		on(name, "ln -sf "+s.files["kubelet"]+" "+s.files["kubectl"]+" /usr/bin/; systemctl restart kubelet")
		on("cp1", kubectl+"wait node/"+name+" '--for=jsonpath={.status.nodeInfo.kubeletVersion}="+nextMinor+"'; k uncordon "+name)
	}
	return time.Since(begun), err
}
