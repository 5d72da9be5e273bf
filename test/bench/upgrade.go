package main

import (
	"cmp"
	"context"
	"os"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/test/benchlab"
)

// Versions that are quick to fetch: a base, the next minor version, and a later patch of that.
const older, nextMinor, nextPatch = "v1.33.4", "v1.34.0", "v1.34.3"

// upgrade upgrades three control plane nodes and two workers to the next minor version: with the steps in kubeadm's documentation,
// and with quorate, both on a cluster like the script's and in both flavours. quorate then also upgrades to a later patch.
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
		for _, kind := range []string{adopted, "systemd", spec.FlavourKubeadm} {
			err = b.onLab(ctx, 3, 2, func(ctx context.Context, l *benchlab.Lab) error { return b.upgradeOnce(ctx, l, kind, script) })
			if err != nil {
				break
			}
		}
		return err
	})
}

// adopted stands in for a flavour in the names of rows.
const adopted = "adopted"

// setUpOlder leaves a cluster of the older version that matches its cluster file.
func setUpOlder(ctx context.Context, l *benchlab.Lab, kind string) (err error) {
	if kind == adopted {
		err = adoptFromScript(ctx, l)
	} else {
		err = cmp.Or(l.Set("flavour", kind), l.Set("version", older))
	}
	if err != nil {
		return err
	}

	_, err = l.Apply(ctx)
	return err
}

// adoptFromScript adopts the script's cluster, and puts a new endpoint behind quorate-lb into its file, because its own is a single node.
func adoptFromScript(ctx context.Context, l *benchlab.Lab) error {
	if _, err := createByScript(ctx, l); err != nil {
		return err
	}
	r, err := benchlab.Run(ctx, nil, l.Binary, "adopt", "--host", "root@"+l.Address("cp1"), "--ssh-key", l.KeyFile,
		"--ssh-known-hosts", l.Known)
	if err != nil {
		return err
	}

	file, _, err := spec.Parse(l.File, []byte(r.Out))
	if err != nil {
		return err
	}
	file.Spec.FormerEndpoints = []string{file.Spec.ControlPlaneEndpoint}
	file.Spec.ControlPlaneEndpoint = "lb.bench.lab:8443"
	file.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	text, err := spec.Marshal(file)
	if err != nil {
		return err
	}
	return os.WriteFile(l.File, text, 0o600)
}

func (b *bench) upgradeOnce(ctx context.Context, l *benchlab.Lab, flavour string, script time.Duration) error {
	if err := setUpOlder(ctx, l, flavour); err != nil {
		return err
	}
	for _, to := range []struct {
		what, version string
		limit         float64
	}{{"minor", nextMinor, 150}, {"patch", nextPatch, 90}} {
		if err := l.Replace(`(\bversion: )v1\.3[\d.]+`, "${1}"+to.version); err != nil {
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

// createByScript creates a cluster of the older version with the steps in kubeadm's documentation.
func createByScript(ctx context.Context, l *benchlab.Lab) (*script, error) {
	s, err := newScript(ctx, l, older)
	if err != nil {
		return nil, err
	}
	if err := s.importImages(ctx); err != nil {
		return nil, err
	}
	return s, s.steps(ctx)
}

// upgradeByScript excludes the time for installing packages. It imports images on all hosts in parallel, as quorate does.
func upgradeByScript(ctx context.Context, l *benchlab.Lab) (time.Duration, error) {
	s, err := createByScript(ctx, l)
	then := func(do func(context.Context) error) {
		if err == nil {
			err = do(ctx)
		}
	}
	on := func(name, text string) {
		then(func(ctx context.Context) error { _, err := s.on(ctx, name, text); return err })
	}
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
