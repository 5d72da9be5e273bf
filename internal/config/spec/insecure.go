package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// risk is a setting that weakens a secure default. It is allowed, since only the user knows what else protects the cluster, but it always
// causes a warning.
type risk struct {
	is   func(value string) bool
	cost string // the consequence
	want string // the safe value; empty means to omit the setting
}

// risks are the insecure flag values, by component and flag. They come from sections 1, 2 and 4 of the CIS Kubernetes Benchmark, and from
// each component's flag reference.
var risks = map[string]map[string][]risk{
	"kube-apiserver": {
		"authorization-mode": {
			{holds("AlwaysAllow"), "AlwaysAllow: anyone may do anything", "Node,RBAC"},
			{lacks("Node"), "without Node, a kubelet's certificate is not restricted to its own node", "Node,RBAC"},
			{lacks("RBAC"), "without RBAC, permissions are not checked the way Kubernetes components expect", "Node,RBAC"},
		},
		"authorization-config": {{always, "it replaces Node and RBAC with the authorizers in that file", ""}},
		"enable-admission-plugins": {
			{lacks("NodeRestriction"), withoutRestriction, "a list that includes NodeRestriction"},
			{holds("AlwaysAdmit"), "AlwaysAdmit admits every request", "a list without it"},
		},
		"disable-admission-plugins": {
			{holds("NodeRestriction"), withoutRestriction, "a list without it"},
			{holds("ServiceAccount", "NamespaceLifecycle", "PodSecurity"), "", "a list without it"},
			{holds("CertificateApproval", "CertificateSigning", "CertificateSubjectRestriction"), "", "a list without it"},
		},
		"token-auth-file":        {{always, "static tokens never expire and can only be revoked with a restart", ""}},
		"profiling":              {{on, profiles, "false"}},
		"tls-min-version":        {{oldTLS, "TLS below 1.2 is broken", "VersionTLS12"}},
		"service-account-lookup": {{off, "tokens of deleted service accounts stay valid", "true"}},
	},
	"kube-controller-manager": {
		"use-service-account-credentials": {{off, "all controllers share one identity with their combined permissions", "true"}},
		"profiling":                       {{on, profiles, "false"}},
		"tls-min-version":                 {{oldTLS, "TLS below 1.2 is broken", "VersionTLS12"}},
	},
	"kube-scheduler": {
		"profiling":       {{on, profiles, "false"}},
		"tls-min-version": {{oldTLS, "TLS below 1.2 is broken", "VersionTLS12"}},
	},
	"kubelet": {
		"anonymous-auth":      {{on, anonymous, "false"}},
		"authorization-mode":  {{holds("AlwaysAllow"), alwaysAllow, "Webhook"}},
		"read-only-port":      {{not("0"), readOnly, "0"}},
		"tls-min-version":     {{oldTLS, "TLS below 1.2 is broken", "VersionTLS12"}},
		"rotate-certificates": {{off, noRotation, "true"}},
	},
	"etcd": {
		"unsafe-no-fsync": {{on, "a host that loses power loses acknowledged writes", "false"}},
		"enable-pprof":    {{on, profiles, "false"}},
		"tls-min-version": {{oldTLS, "TLS below 1.2 is broken", "TLS1.2"}},
	},
}

// fieldRisks are the same for kubeletConfiguration and kubeProxyConfiguration, by path.
var fieldRisks = map[string]map[string]risk{
	"kubeletConfiguration": {
		"authentication.anonymous.enabled": {on, anonymous, "false"},
		"authentication.webhook.enabled":   {off, "service account tokens are not verified", "true"},
		"authorization.mode":               {holds("AlwaysAllow"), alwaysAllow, "Webhook"},
		"readOnlyPort":                     {not("0"), readOnly, "0"},
		"rotateCertificates":               {off, noRotation, "true"},
		"tlsMinVersion":                    {oldTLS, "TLS below 1.2 is broken", "VersionTLS12"},
	},
	"kubeProxyConfiguration": {
		"enableProfiling": {on, profiles, "false"},
	},
}

const (
	withoutRestriction = "without NodeRestriction, a kubelet can modify other nodes and their pods"
	profiles           = "profiling exposes memory details and can slow the component down"
	anonymous          = "anyone who can reach port 10250 gets anonymous access"
	alwaysAllow        = "AlwaysAllow: any authenticated client can run commands in any container"
	readOnly           = "that port serves pods, their settings and metrics without authentication"
	noRotation         = "the kubelet's certificate expires and the node is lost"
)

func always(string) bool                { return true }
func on(v string) bool                  { b, err := strconv.ParseBool(v); return err == nil && b }
func off(v string) bool                 { b, err := strconv.ParseBool(v); return err == nil && !b }
func not(safe string) func(string) bool { return func(v string) bool { return v != safe } }

func oldTLS(v string) bool {
	return slices.Contains([]string{"VersionTLS10", "VersionTLS11", "TLS1.0", "TLS1.1"}, v)
}

func list(v string) []string {
	return strings.FieldsFunc(v, func(r rune) bool { return r == ',' || r == ' ' })
}

func holds(words ...string) func(string) bool {
	return func(v string) bool {
		return slices.ContainsFunc(list(v), func(s string) bool { return slices.Contains(words, s) })
	}
}

func lacks(word string) func(string) bool {
	return func(v string) bool {
		return !slices.Contains(list(v), word) && !slices.Contains(list(v), "AlwaysAllow")
	}
}

// warnInsecure warns about an insecure value of an extra flag, at most once.
func warnInsecure(r *report, path, component, flag, value string) {
	for _, k := range risks[component][flag] {
		if k.is(value) {
			warnOf(r, path, k, value)
			return
		}
	}
}

// warnInsecureFields warns about insecure fields in a component's configuration.
func warnInsecureFields(r *report, key string, given map[string]any) {
	for _, path := range sorted(fieldRisks[key]) {
		k := fieldRisks[key][path]
		if v, ok := at(given, strings.Split(path, ".")); ok && k.is(fmt.Sprint(v)) {
			warnOf(r, "spec."+key+"."+path, k, fmt.Sprint(v))
		}
	}
}

func warnOf(r *report, path string, k risk, value string) {
	cost := cmp.Or(k.cost, shown(value)+": each of these is a security control")
	want := cmp.Or(k.want, "none")
	r.warn(Insecure, path, want, "insecure: %s", cost)
}
