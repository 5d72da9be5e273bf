package spec

import (
	"cmp"
	"crypto/tls"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/internal/config/release"
)

// typeRules check a value by its flag's type, as release.FlagTypes names it.
var typeRules = map[string]rule{
	"bool": boolean, "duration": duration, "float32": decimal, "float64": decimal, "ip": ip, "int32slice": each(integer("int32")),
	"int": integer("int"), "int32": integer("int32"), "int64": integer("int64"),
	"uint": integer("uint"), "uint32": integer("uint32"), "uint64": integer("uint64"), "ipport": ipPort,
}

var (
	tlsVersion  = among("TLS version", "VersionTLS10", "VersionTLS11", "VersionTLS12", "VersionTLS13")
	etcdTLS     = among("TLS version", "TLS1.2", "TLS1.3")
	cipher      = among("cipher suite", cipherSuites()...)
	logFormat   = among("log format", "text", "json")
	notNegative = numberOutside("<0")
	auditMode   = among("audit mode", "batch", "blocking", "blocking-strict")
)

// flagRules are for flags whose type does not say enough, by "component flag", or by the flag alone for all of Kubernetes.
var flagRules = map[string]rule{
	"v": between(0, 1<<31-1), "logging-format": logFormat, "tls-min-version": tlsVersion, "tls-cipher-suites": each(cipher),
	"log-json-info-buffer-size": quantity, "log-text-info-buffer-size": quantity,

	"etcd tls-min-version": etcdTLS, "etcd tls-max-version": etcdTLS, "etcd cipher-suites": each(cipher),
	"etcd heartbeat-interval": between(1, maxElection/5), "etcd election-timeout": between(5, maxElection),
	"etcd log-format":           among("log format", "json", "console"),
	"etcd auto-compaction-mode": among("mode", "periodic", "revision"),
	"etcd logger": func(value string) Issue {
		if value != "zap" {
			return mistake(value, "is not a logger that etcd supports", "zap", "")
		}
		return Issue{}
	},
	"etcd log-level": func(value string) Issue {
		return among("log level", "debug", "info", "warn", "error", "dpanic", "panic", "fatal")(
			strings.Replace(strings.ToLower(value), "warning", "warn", 1))
	},
	"etcd auto-compaction-retention": func(value string) Issue {
		if n, err := strconv.Atoi(cmp.Or(value, "0")); err == nil && n >= 0 {
			return Issue{}
		}
		return duration(value)
	},

	"kube-apiserver authorization-mode": each(among("mode", "AlwaysAllow", "AlwaysDeny", "ABAC", "Webhook", "RBAC", "Node")),
	"kube-apiserver audit-log-mode":     auditMode, "kube-apiserver audit-webhook-mode": auditMode,

	"kube-apiserver audit-log-format": among("log format", "json", "legacy"),
	"kube-apiserver audit-log-maxage": notNegative, "kube-apiserver audit-log-maxbackup": notNegative,
	"kube-apiserver audit-log-maxsize": notNegative, "kube-apiserver min-request-timeout": notNegative,
	"kube-apiserver max-requests-inflight": notNegative, "kube-apiserver max-mutating-requests-inflight": notNegative,
	"kube-apiserver goaway-chance":                        numberOutside("<0", ">0.02"),
	"kube-apiserver service-account-max-token-expiration": durationOutside("<3600"),
	"kube-apiserver oidc-issuer-url":                      issuerURL, "kube-apiserver oidc-required-claim": requiredClaim,

	"kubelet node-labels":   entries("=", kubeletLabel),
	"kubelet kube-reserved": entries("=", reservation), "kubelet system-reserved": entries("=", reservation),
	"kubelet eviction-hard": entries("<", threshold), "kubelet eviction-soft": entries("<", threshold),
	"kubelet eviction-soft-grace-period": entries("=", gracePeriod), "kubelet eviction-minimum-reclaim": entries("=", reclaim),
	"kubelet qos-reserved": entries("=", qosReservation), "kubelet register-with-taints": taintList,
}

// maxElection is etcd's limit for its election timeout, in milliseconds.
const maxElection = 50000

func (r *report) admissionPlugin(name string) Issue {
	switch {
	case release.Listed(r.kubernetes):
		return among("admission plugin", release.AdmissionPlugins()...)(name)
	case release.Dropped(release.AdmissionPlugin, name, r.kubernetes):
		return Issue{Problem: "Kubernetes " + release.Series(r.kubernetes) + " no longer has the admission plugin " + name,
			Next: "remove it"}
	}
	return Issue{}
}

func cipherSuites() []string {
	names := []string{"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"} // older names
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		names = append(names, suite.Name)
	}
	return names
}

var octal = regexp.MustCompile(`^[-+]?0+[1-7][0-7]+$`)

// validateValue checks that a component accepts the value of a flag.
func validateValue(r *report, path, component, flag, value string) {
	kind := r.flagTypes[component][flag]
	if by := typeRules[kind]; by != nil {
		if i := by(value); i.Problem != "" {
			if right := withoutUnit(component, flag, value); right != "" {
				i.Expected, i.Next = "", "write "+right
			}
			i.Path = path
			r.note(i)
			return
		}
	}
	if n, err := strconv.ParseInt(value, 0, 64); err == nil && octal.MatchString(value) && strings.Contains(kind, "int") {
		r.warn(Misread, path, "no leading zero", "%s reads %s as an octal number, which is %d", component, value, n)
	}
	by := flagRules[component+" "+flag]
	switch {
	case component == "etcd" && flag == "logger" && r.flagTypes["etcd"]["logger"] == "": // etcd 3.4 also has capnslog
		return
	case by != nil:
	case component == "kube-apiserver" && (flag == "enable-admission-plugins" || flag == "disable-admission-plugins"):
		by = each(r.admissionPlugin)
	case component == "etcd" && flag == "feature-gates":
		by = entries("=", r.etcdGate)
	case component == "kube-controller-manager" && flag == "controllers":
		by = each(r.controller)
	case component == "kube-apiserver" && flag == "runtime-config":
		by = each(r.servedAPI)
	case component == "etcd":
		return
	case flag == "feature-gates" && component == "kube-proxy": // it is parsed, but the configuration file replaces it
		by = entries("=", func(_, value string) Issue { return boolean(value) })
	case flag == "feature-gates":
		by = entries("=", r.featureGate)
	case flagRules[flag] != nil:
		by = flagRules[flag]
	case component == "kubelet" && r.kubeletFlagRule(flag) != nil:
		by = r.kubeletFlagRule(flag)
	default:
		return
	}
	r.check(path, by, value)
}

// withoutUnit is a value in the unit that an integer flag has; "" if that is not known.
func withoutUnit(component, flag, value string) string {
	if q, err := resource.ParseQuantity(binarySize(value)); err == nil && strings.HasSuffix(flag, "-bytes") {
		return strconv.FormatInt(q.Value(), 10)
	}
	if d, err := time.ParseDuration(value); err == nil && component == "etcd" && (flag == "heartbeat-interval" || flag == "election-timeout") {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return ""
}

// featureGate checks one feature gate of Kubernetes. The control plane's flags may prefix it with a component's name.
func (r *report) featureGate(name, value string) Issue {
	name = strings.TrimSpace(strings.TrimPrefix(strings.TrimPrefix(name, "kube:"), ":"))
	if !release.Listed(r.kubernetes) {
		return r.gateState(name, value)
	}
	return cmp.Or(r.gateState(name, value), gateName(name))
}

func gateName(name string) Issue {
	return among("feature gate", append(release.Gates(), "AllAlpha", "AllBeta")...)(name)
}

func (r *report) etcdGate(name, value string) Issue {
	gates := release.EtcdGates(r.versionOf("etcd"))
	if gates == nil {
		return boolean(value)
	}
	return cmp.Or(among("feature gate", append(gates, "AllAlpha", "AllBeta")...)(name), boolean(value))
}

// controller checks one item of --controllers: *, a name, or a name after a minus sign.
func (r *report) controller(item string) Issue {
	version, name := r.versionOf("kube-controller-manager"), cmp.Or(strings.TrimPrefix(item, "-"), item)
	known := release.Controllers(version)
	if item == "*" || known == nil || slices.Contains(known, name) {
		return Issue{}
	}
	return Issue{Problem: "Kubernetes " + release.Series(version) + " has no controller " + shown(name) + didYouMean(name, known)}
}

// apisOutsideModule matches the keys of --runtime-config that are not groups of k8s.io/api: the core group, the shorthands such as
// api/beta, and the groups of the two servers that kube-apiserver embeds.
var apisOutsideModule = regexp.MustCompile(`^(api/|/?v1(/|$)|api(extensions|registration)\.k8s\.io/)`)

// servedAPI checks one entry of --runtime-config: GROUP/VERSION, an optional /RESOURCE, and an optional value.
func (r *report) servedAPI(entry string) Issue {
	key, value, _ := strings.Cut(entry, "=")
	key, version := strings.TrimSpace(key), r.versionOf("kube-apiserver")
	parts, known := strings.Split(key, "/"), release.APIVersions(version)
	if api := strings.Join(parts[:min(2, len(parts))], "/"); key != "" && known != nil && !apisOutsideModule.MatchString(key) &&
		!slices.Contains(known, api) {
		return Issue{Problem: "Kubernetes " + release.Series(version) + " has no API version " + shown(api) + didYouMean(api, known)}
	}
	return boolean(cmp.Or(strings.TrimSpace(value), "true"))
}

// gateState checks that this version has not removed a feature gate, or locked it to another value.
func (r *report) gateState(name, value string) Issue {
	is, _ := strconv.ParseBool(value)
	switch state := release.Gate(r.kubernetes, name); {
	case boolean(value).Problem != "":
		return boolean(value)
	case state == release.Gone:
		return Issue{Problem: "Kubernetes " + release.Series(r.kubernetes) + " no longer has the feature gate " + name, Next: "remove it"}
	case state != "" && state != strconv.FormatBool(is):
		return Issue{Problem: "the feature gate " + name + " is locked to " + state + " in this version", Next: "remove it"}
	}
	return Issue{}
}

// validateGates checks the feature gates of a configuration. In a file for a listed version, one that only older versions have is a
// warning: an adopted cluster may still run such a version, and its upgrade stops before the gate is removed.
func validateGates(r *report, path string, given any) {
	validateEntries(r, path, func(name, value string) Issue {
		if !release.Listed(r.kubernetes) || release.Gate(release.OldestListed.String(), name) != release.Gone {
			return r.gateState(name, value)
		}
		r.warn(Fragile, child(path, name), "", "Kubernetes %s does not start with the removed feature gate %s",
			release.Series(r.kubernetes), name)
		return boolean(value)
	}, given)
}

// warnRepeated warns of a list for a flag that takes one value.
func warnRepeated(r *report, path, component, flag string, values Values) {
	kind := r.flagTypes[component][flag]
	single := kind == "string" || typeRules[kind] != nil && kind != "int32slice" || component == "etcd" && kind != ""
	if len(values) > 1 && single {
		r.warn(Unused, path, "one value, with commas if the flag takes several", "%s uses only the last of these values", component)
	}
}

// validateEtcdTimes checks that an election takes at least five heartbeats.
func validateEtcdTimes(r *report, args map[string]Values) {
	const path = "spec.components.etcd.extraArgs."
	ms := func(flag string, usual int64) (n int64, known bool) {
		if values := args[flag]; len(values) > 0 {
			n, err := strconv.ParseInt(values[len(values)-1], 0, 32)
			return n, err == nil && n > 0
		}
		return usual, true
	}
	heartbeat, ok1 := ms("heartbeat-interval", 100)
	election, ok2 := ms("election-timeout", 1000)
	if ok1 && ok2 && election < 5*heartbeat {
		at := path + "heartbeat-interval"
		if len(args["election-timeout"]) > 0 {
			at = path + "election-timeout"
		}
		r.bad(at, "an election-timeout of at least "+strconv.FormatInt(5*heartbeat, 10),
			"etcd does not start with an election-timeout (%d ms) below five times the heartbeat-interval (%d ms)", election, heartbeat)
	}
}
