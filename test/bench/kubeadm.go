package main

import (
	"context"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/test/benchlab"
)

const (
	kubeadmRow = "kubeadm: apply 3+1: all nodes Ready and CoreDNS answers"
	scriptRow  = "kubeadm: the script of its documented steps, 3+1, likewise"
)

// kubeadmChanges are the changes that are measured for the kubeadm flavour.
var kubeadmChanges = []changeOf{
	{"grow 1 to 3", []string{"cp1", "cp2", "cp3", "w1"}, "", 45},
	{"replace a dead one of 3", []string{"cp1", "cp2", "cp4", "w1"}, "cp3", 45},
	{"shrink 3 to 1", []string{"cp1", "w1"}, "", 30},
}

// kubeadm creates a kubeadm cluster with quorate, and again on identical hosts with the steps in kubeadm's documentation.
func kubeadm(ctx context.Context, b *bench) error {
	return b.repeat("kubeadm", func() error {
		if err := b.onLab(ctx, 3, 1, b.kubeadmOnce); err != nil {
			return err
		}
		return b.onLab(ctx, 3, 1, b.scriptOnce)
	})
}

// kubeadmChange grows, repairs and shrinks a kubeadm cluster.
func kubeadmChange(ctx context.Context, b *bench) error {
	return b.change(ctx, spec.FlavourKubeadm, kubeadmChanges)
}

func (b *bench) kubeadmOnce(ctx context.Context, l *benchlab.Lab) error {
	if err := l.Set("flavour", spec.FlavourKubeadm); err != nil {
		return err
	}
	begun := time.Now()
	apply, err := l.Apply(ctx)
	if err != nil {
		return err
	}
	nodes, err := settled(apply.Out, begun, 4)
	if err != nil {
		return err
	}
	b.add(kubeadmRow, "s", 0, nodes.Seconds())
	b.add("kubeadm: apply 3+1: the whole command", "s", 0, apply.Took.Seconds())
	r, err := l.Apply(ctx)
	if err != nil {
		return err
	}
	b.add("kubeadm: apply with nothing to do, 4 hosts", "s", 2, r.Took.Seconds())
	return nil
}

// scriptOnce follows kubeadm's documentation. Binaries and the runtime are installed before the clock starts. It imports images on
// all hosts in parallel, which quorate's time includes too, runs init, and joins each control plane node in turn and then the
// worker. The pod network is a bridge, and the endpoint is the first host, without a load balancer.
func (b *bench) scriptOnce(ctx context.Context, l *benchlab.Lab) error {
	s, err := newScript(ctx, l, benchlab.Kubernetes())
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := s.importImages(ctx); err != nil {
		return err
	}
	b.add("  … the script: import images, on all hosts at once", "s", 0, time.Since(begun).Seconds())
	if err := s.steps(ctx); err != nil {
		return err
	}
	b.add(scriptRow, "s", 0, time.Since(begun).Seconds())
	return nil
}
