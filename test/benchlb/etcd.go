package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/lbtest"
)

const (
	writes     = 2000
	startTime  = 2 * time.Minute
	configMaps = "/api/v1/namespaces/default/configmaps"
)

// writeLatency compares alternating writes to two local API servers, one of which reaches etcd directly and the other through
// quorate-lb. programs is a directory with etcd and kube-apiserver.
func (b *bed) writeLatency(o options, programs string) error {
	direct, err := b.startEtcd(filepath.Join(programs, "etcd"))
	if err != nil {
		return err
	}
	through, err := b.startWay(o.lb, direct)
	if err != nil {
		return err
	}
	var servers []*traffic.Client
	for i, etcd := range []string{direct, through} {
		client, err := b.startAPI(filepath.Join(programs, "kube-apiserver"), etcd)
		if err != nil {
			return err
		}
		object := map[string]any{"metadata": map[string]string{"name": fmt.Sprint("bench-", i)}}
		if err := client.Do(context.Background(), http.MethodPost, configMaps, object, nil); err != nil {
			return err
		}
		servers = append(servers, client)
	}
	var took [2][]time.Duration
	for n := range writes {
		for i := range servers {
			i = (i + n) % 2
			begun := time.Now()
			patch := map[string]any{"data": map[string]string{"n": strconv.Itoa(n)}}
			if err := servers[i].Do(context.Background(), http.MethodPatch, fmt.Sprint(configMaps, "/bench-", i), patch, nil); err != nil {
				return err
			}
			took[i] = append(took[i], time.Since(begun))
		}
	}
	for i := range took {
		slices.Sort(took[i])
	}
	at := func(i, percent int) time.Duration { return took[i][writes*percent/100] }
	fmt.Printf("median of %d writes: direct %.3f ms, through quorate-lb %.3f ms: %.3f; 90th percentile %.3f and %.3f ms: %.3f\n", writes,
		micros(at(0, 50))/1e3, micros(at(1, 50))/1e3, float64(at(1, 50))/float64(at(0, 50)),
		micros(at(0, 90))/1e3, micros(at(1, 90))/1e3, float64(at(1, 90))/float64(at(0, 90)))
	return nil
}

func (b *bed) startEtcd(program string) (at string, err error) {
	peer, err := lbtest.FreePort()
	if err != nil {
		return "", err
	}
	if at, err = lbtest.FreePort(); err != nil {
		return "", err
	}
	return at, b.launch(startTime, func() error { return b.etcd(at, func(*clientv3.Client) error { return nil }) }, program,
		"--data-dir="+filepath.Join(b.dir, "etcd"), "--listen-client-urls=https://"+at, "--advertise-client-urls=https://"+at,
		"--listen-peer-urls=http://"+peer, "--initial-advertise-peer-urls=http://"+peer, "--initial-cluster=default=http://"+peer,
		"--cert-file="+b.certs.Cert, "--key-file="+b.certs.Key, "--trusted-ca-file="+b.certs.CA, "--client-cert-auth")
}

// etcd checks that etcd is healthy, and calls f with the client.
func (b *bed) etcd(at string, f func(*clientv3.Client) error) error {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + at}, TLS: b.tls(), Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if _, err := c.Get(ctx, "a"); err != nil {
		return err
	}
	return f(c)
}

func (b *bed) startWay(program, to string) (at string, err error) {
	var id string
	err = b.etcd(to, func(c *clientv3.Client) error {
		st, err := c.Status(context.Background(), "https://"+to)
		if err == nil {
			id = strconv.FormatUint(st.Header.ClusterId, 16)
		}
		return err
	})
	if err != nil {
		return "", err
	}
	if at, err = lbtest.FreePort(); err != nil {
		return "", err
	}
	text, err := config.File{Admin: config.Admin{Listen: "off"}, Ways: []config.Way{{Name: "etcd", Listen: []string{at},
		Check:    config.Check{Kind: config.KindEtcd, CA: b.certs.CA, Certificate: b.certs.Cert, Key: b.certs.Key, ClusterID: id},
		Backends: []config.Backend{{Name: "one", Address: to, Preferred: true}}}}}.Marshal()
	if err != nil {
		return "", err
	}
	path := filepath.Join(b.dir, "way.yaml")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return "", err
	}
	return at, b.launch(startTime, func() error { return b.etcd(at, func(*clientv3.Client) error { return nil }) }, program, "-config", path)
}

func (b *bed) tls() *tls.Config {
	return &tls.Config{RootCAs: b.certs.Pool, ServerName: "127.0.0.1", Certificates: []tls.Certificate{b.certs.Certificate}}
}

func (b *bed) startAPI(program, etcd string) (*traffic.Client, error) {
	at, err := lbtest.FreePort()
	if err != nil {
		return nil, err
	}
	client := traffic.Config{TLS: b.tls(), Dial: func(context.Context) (net.Conn, error) { return net.Dial("tcp", at) }}.Open()
	ready := func() error { return client.Get("/readyz")(context.Background()) }
	return client, b.launch(startTime, ready, program, "--etcd-servers=https://"+etcd,
		"--etcd-cafile="+b.certs.CA, "--etcd-certfile="+b.certs.Cert,
		"--etcd-keyfile="+b.certs.Key, "--bind-address=127.0.0.1", "--secure-port="+at[strings.LastIndex(at, ":")+1:],
		"--tls-cert-file="+b.certs.Cert, "--tls-private-key-file="+b.certs.Key, "--client-ca-file="+b.certs.CA,
		"--authorization-mode=AlwaysAllow", "--service-account-issuer=https://bench", "--service-account-key-file="+b.certs.Key,
		"--service-account-signing-key-file="+b.certs.Key, "--service-cluster-ip-range=10.96.0.0/16")
}
