package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/test/benchlab"
)

const (
	valueSize = 10_000
	perTxn    = 128 // etcd's default --max-txn-ops
	// One in every configMapShare values is a ConfigMap. Every API server caches those, and all of them share one machine.
	configMapShare = 10
	// smallWrites make etcd truncate its Raft log, so that a new member gets a snapshot, as in a cluster that has run for a while.
	smallWrites = 10_000
)

// direct connects from this machine, which is on the lab's network.
type direct struct{ net.Dialer }

func (*direct) Name() string { return "cp1" }

func (d *direct) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return d.DialContext(ctx, network, address)
}

// fill writes to the member on cp1 until its database has the given size.
func fill(ctx context.Context, l *benchlab.Lab, keys pki.Shared, size int64) error {
	config, err := pki.EtcdTLS(keys, time.Now())
	if err != nil || size == 0 {
		return err
	}
	c, err := etcd.Connect(ctx, &direct{}, config, net.JoinHostPort(l.Address("cp1"), layout.Systemd().Etcd.ClientPort))
	if err != nil {
		return err
	}
	defer c.Close()
	for n := 0; ; n += perTxn {
		status, err := c.Status(ctx)
		if err != nil {
			return err
		}
		if status.DBSize >= size {
			benchlab.Logf("wrote %d values; etcd's database has %d MB", n, status.DBSize/1e6)
			break
		}
		if err := putValues(ctx, c, n); err != nil {
			return err
		}
	}
	var writes errgroup.Group
	writes.SetLimit(100)
	for range smallWrites {
		writes.Go(func() error { _, err := c.Etcd.Put(ctx, "/bench/small", ""); return err })
	}
	return writes.Wait()
}

// putValues writes one transaction of random values.
func putValues(ctx context.Context, c *etcd.Client, first int) (err error) {
	var puts []clientv3.Op
	for n := first; n < first+perTxn; n++ {
		name, value, prefix := fmt.Sprintf("value-%08d", n), make([]byte, valueSize), "/bench/"
		_, _ = rand.Read(value) // it never fails
		if n%configMapShare == 0 {
			prefix = "/registry/configmaps/kube-public/"
			if value, err = storedConfigMap(name, value); err != nil {
				return err
			}
		}
		puts = append(puts, clientv3.OpPut(prefix+name, string(value)))
	}
	_, err = c.Etcd.Txn(ctx).Then(puts...).Commit()
	return err
}

// storedConfigMap encodes a ConfigMap as the API server stores it.
func storedConfigMap(name string, data []byte) ([]byte, error) {
	meta := metav1.ObjectMeta{Name: name, Namespace: "kube-public", UID: types.UID(name), CreationTimestamp: metav1.Now()}
	raw, err := (&corev1.ConfigMap{ObjectMeta: meta, BinaryData: map[string][]byte{"data": data}}).Marshal()
	if err != nil {
		return nil, err
	}
	stored, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, Raw: raw}).Marshal()
	return append([]byte("k8s\x00"), stored...), err
}
