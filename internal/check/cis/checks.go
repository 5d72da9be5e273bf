package cis

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// check is one recommendation of the benchmark.
type check struct {
	id, title string
	manual    bool // the benchmark marks it as manual; it is still evaluated where possible
	on        func(model.Role) bool
	rule
}

// rule holds how to evaluate a check, and how to fix a failure.
type rule struct {
	judge judge
	fix   string
}

// checks holds all checks, in the benchmark's order.
var checks = slices.SortedFunc(slices.Values(slices.Concat(controlPlane, apiServer, nodesAndEtcd)), func(a, b check) int {
	return slices.CompareFunc(strings.Split(a.id, "."), strings.Split(b.id, "."), func(a, b string) int {
		return cmp.Compare(number(a), number(b))
	})
})

func number(s string) int {
	n, _ := strconv.Atoi(s) // the IDs are constants in this package
	return n
}

// ours returns a rule for a setting that quorate manages. Likewise, bySecurity is for a setting that spec.security controls, and argued
// for one that docs/security.md explains.
func ours(j judge) rule { return rule{j, "quorate apply"} }
func bySecurity(j judge) rule {
	return rule{j, "set spec.security to baseline or restricted, then quorate apply"}
}
func argued(j judge) rule { return rule{j, "see docs/security.md"} }

// private requires files to be accessible only to their owner. roots requires them to be owned by root.
func private(of func(*seen) []file) rule {
	return rule{closed(0o600, of), "chmod 600 the listed files, then quorate apply"}
}
func roots(of func(*seen) []file) rule {
	return rule{ownedBy("root:root", of), "chown root:root the listed files"}
}

// defaultFlag returns a rule for a flag that passes unless the cluster file overrides it. defaultField does the same for a kubelet
// setting.
func defaultFlag(c model.Component, name string, good func(string, bool) bool) rule {
	return rule{flag(c, name, good), "remove " + name + " from spec.components." + c.String() + ".extraArgs, then quorate apply"}
}

func defaultField(name, field string, good func(string, bool) bool) rule {
	return rule{setting(model.Kubelet, name, field, good), "remove " + field + " from spec.kubeletConfiguration, then quorate apply"}
}

// These functions select the hosts that a check applies to.

func controlPlanes(r model.Role) bool { return r.Has(model.ControlPlane) }
func members(r model.Role) bool       { return r.Has(model.EtcdHost) }
func nodes(r model.Role) bool         { return r.Node() }

// These functions select the files that a check applies to.

func cni(at layout.Layout) []string  { return []string{at.CNI.Conf, at.CNI.State + "/networks"} }
func keys(at layout.Layout) []string { return []string{at.PKI.Dir} }

func unitOf(c model.Component) paths {
	return func(at layout.Layout) []string { return []string{at.UnitPath(c)} }
}

func etcdData(at layout.Layout) []string      { return []string{at.Etcd.Data} }
func schedulerConf(at layout.Layout) []string { return []string{at.Scheduler.Kubeconfig} }
func managerConf(at layout.Layout) []string   { return []string{at.ControllerManager.Kubeconfig} }
func kubeletConf(at layout.Layout) []string   { return []string{at.Kubelet.Kubeconfig} }
func kubeletConfig(at layout.Layout) []string { return []string{at.Kubelet.Config} }
func proxyConf(at layout.Layout) []string     { return []string{at.KubeProxy.Kubeconfig} }
func clientCA(at layout.Layout) []string      { return []string{at.PKI.CA.Cert} }

// The ciphers that the benchmark allows.
const (
	kubeletCiphers = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 " +
		"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305 TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305 " +
		"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
	apiServerCiphers = kubeletCiphers + " TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384 TLS_CHACHA20_POLY1305_SHA256 " +
		"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256 TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"
)

// encrypts checks that the first provider, which is used for writes, is one that the benchmark accepts.
func encrypts(s *seen) (Result, string) {
	if len(s.providers) == 0 {
		return Fail, "no provider"
	}
	return verdict(slices.Contains([]string{"aescbc", "kms", "secretbox"}, s.providers[0])), strings.Join(s.providers, ", ")
}

// ownCA checks that etcd trusts a different CA from the API server.
func ownCA(s *seen) (Result, string) {
	args, runs := s.args[model.Etcd]
	if !runs {
		return Fail, model.Etcd.String() + " is not running"
	}
	at, sum := args["trusted-ca-file"], s.sums[args["trusted-ca-file"]]
	switch {
	case sum == "":
		return Review, "its CA is in " + at
	case sum == s.sums[s.at.PKI.CA.Cert]:
		return Fail, at + " is the cluster's CA"
	}
	return Pass, at
}
