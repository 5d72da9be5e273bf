package spec

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeproxy "k8s.io/kube-proxy/config/v1alpha1"
	kubelet "k8s.io/kubelet/config/v1beta1"
	kubeletapis "k8s.io/kubelet/pkg/apis"

	"quorate.dev/quorate/internal/config/release"
)

// This file checks what neither the types of the configurations nor their generated limits (limits.go) cover.

var signal = among("eviction signal", "memory.available", "allocatableMemory.available", "nodefs.available", "nodefs.inodesFree",
	"imagefs.available", "imagefs.inodesFree", "containerfs.available", "containerfs.inodesFree", "pid.available")

// fieldRules check a field, or each item of a list, by configuration and path. For the kubelet and kube-proxy they cannot be
// generated: these fields are plain strings in Kubernetes' types, and only the code that later uses them knows their syntax.
var fieldRules = map[string]map[string]rule{
	"kubeletConfiguration": {
		"containerLogMaxSize": logSize, "reservedSystemCPUs": cpuList, "logging.format": logFormat,
		"tlsMinVersion": tlsVersion, "tlsCipherSuites": cipher,
		"containerLogMaxFiles":    between(2, math.MaxInt32), // before 1.33, only the log manager refuses less
		"authorization.mode":      among("mode", "AlwaysAllow", "Webhook"),
		"cpuManagerPolicy":        among("policy", "none", "static"),
		"memoryManagerPolicy":     among("policy", "None", "Static"),
		"memorySwap.swapBehavior": among("behavior", "NoSwap", "LimitedSwap"),
		"enforceNodeAllocatable": among("level", "none", "pods", "system-reserved", "kube-reserved", "system-reserved-compressible",
			"kube-reserved-compressible"),

		// The kubelet checks these behind feature gates, where the generator does not look.
		"shutdownGracePeriod": durationOutside("<1"), "shutdownGracePeriodCriticalPods": durationOutside("<1"),
		"crashLoopBackOff.maxContainerRestartPeriod": durationOutside("<1", ">300"),
	},
	"kubeProxyConfiguration": {
		"bindAddress": ip, "healthzBindAddress": listenAddress, "metricsBindAddress": listenAddress, "logging.format": logFormat,
		"nodePortAddresses": func(value string) Issue {
			if !strings.ContainsAny(value, ".:") { // a keyword, such as primary
				return Issue{}
			}
			return cidr(value)
		},
	},
	"kubeSchedulerConfiguration": {"percentageOfNodesToScore": between(0, 100), "parallelism": between(1, math.MaxInt32)},
}

// kubeletMaps check the entries of the kubelet's maps, which are strings in its types too.
var kubeletMaps = map[string]entryRule{"kubeReserved": reservation, "systemReserved": reservation, "evictionHard": threshold,
	"evictionSoft": threshold, "evictionSoftGracePeriod": gracePeriod, "evictionMinimumReclaim": reclaim, "qosReserved": qosReservation}

// validateFields applies rules to the fields that a configuration sets. The prefix starts their paths in the file.
func validateFields(r *report, prefix string, rules map[string]rule, given map[string]any) {
	for _, field := range sorted(rules) {
		path, by := prefix+field, rules[field]
		switch value, _ := at(given, strings.Split(field, ".")); value := value.(type) {
		case nil:
		case []any:
			for i, one := range value {
				r.check(item(path, i), by, fmt.Sprint(one))
			}
		case float64:
			r.check(path, by, strconv.FormatFloat(value, 'f', -1, 64))
		default:
			r.check(path, by, fmt.Sprint(value))
		}
	}
}

func validateKubeletMaps(r *report, prefix string, given map[string]any) {
	for _, field := range sorted(kubeletMaps) {
		validateEntries(r, prefix+field, kubeletMaps[field], given[field])
	}
}

func validateEntries(r *report, path string, by entryRule, given any) {
	m, _ := given.(map[string]any)
	for _, key := range sorted(m) {
		if m[key] != nil {
			r.check(child(path, key), func(value string) Issue { return by(key, value) }, fmt.Sprint(m[key]))
		}
	}
}

// validateKubelet checks the kubelet's maps, and the zeros that it ignores.
func validateKubelet(r *report, c *Cluster, k *kubelet.KubeletConfiguration) {
	const path = "spec.kubeletConfiguration."
	given := c.Spec.KubeletConfiguration
	validateKubeletMaps(r, path, given)
	validateTaints(r, path+"registerWithTaints", k.RegisterWithTaints)
	v := reflect.ValueOf(*k)
	for _, f := range fieldsOf(v.Type()) {
		if given[f.key] != nil && v.FieldByIndex(f.index).IsZero() && !r.wasUnread(path+f.key) &&
			slices.Contains(release.DefaultedFields(), f.Name) {
			r.warn(Unused, path+f.key, "", "has no effect: the kubelet uses its default instead of %v", given[f.key])
		}
	}
	r.kubelet = k
}

// validateComplete checks what can only be checked if the file holds all settings, and the binaries are upstream's.
func validateComplete(r *report, c *Cluster) {
	validateEtcdTimes(r, c.Spec.Components["etcd"].ExtraArgs)
	validateOIDC(r, c.Spec)
	if c.Spec.PatchesFolder == "" {
		for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
			validateLeaderElection(r, name, c.Spec.Components[name].ExtraArgs)
		}
	}
	known := func(name, _ string) Issue { return gateName(name) }
	validateEntries(r, "spec.kubeletConfiguration.featureGates", known, c.Spec.KubeletConfiguration["featureGates"])
	validateEntries(r, "spec.kubeProxyConfiguration.featureGates", known, c.Spec.KubeProxyConfiguration["featureGates"])
	const path = "spec.kubeletConfiguration."
	k := r.kubelet
	if c.Spec.PatchesFolder != "" || c.hasKubeletFlag("eviction-soft", "image-gc-") {
		return // the other field may be set there
	}
	for _, name := range sorted(k.EvictionSoft) {
		if _, has := k.EvictionSoftGracePeriod[name]; !has && k.EvictionSoft[name] != "0%" && k.EvictionSoft[name] != "100%" {
			r.bad(child(path+"evictionSoft", name), "the same key in evictionSoftGracePeriod", "a soft threshold needs a grace period")
		}
	}
	high, low := *cmp.Or(k.ImageGCHighThresholdPercent, new(int32(85))), *cmp.Or(k.ImageGCLowThresholdPercent, new(int32(80)))
	if low >= high && !r.wasUnread(path+"imageGCLowThresholdPercent") {
		r.bad(path+"imageGCHighThresholdPercent", "a lower imageGCLowThresholdPercent", "%d is not above the low threshold of %d", high, low)
	}
	if all, critical := k.ShutdownGracePeriod.Duration, k.ShutdownGracePeriodCriticalPods.Duration; critical > all &&
		!r.wasUnread(path+"shutdownGracePeriod") {
		r.bad(path+"shutdownGracePeriodCriticalPods", "a part of shutdownGracePeriod", "%v is more than the total of %v", critical, all)
	}
	if most, least := k.ImageMaximumGCAge.Duration, cmp.Or(k.ImageMinimumGCAge.Duration, 2*time.Minute); most > 0 && most <= least &&
		!c.hasKubeletFlag("minimum-image-ttl") {
		r.bad(path+"imageMaximumGCAge", "a lower imageMinimumGCAge", "%v is not above the minimum age of %v", most, least)
	}
	if serial, most := k.SerializeImagePulls, k.MaxParallelImagePulls; serial != nil && *serial && most != nil && *most > 1 &&
		!c.hasKubeletFlag("serialize-image-pulls") {
		r.bad(path+"maxParallelImagePulls", "1, or serializeImagePulls: false", "%d conflicts with serializeImagePulls", *most)
	}
	for kind, cgroup := range map[string]string{"system": k.SystemReservedCgroup, "kube": k.KubeReservedCgroup} {
		i := slices.IndexFunc(k.EnforceNodeAllocatable, func(level string) bool { return strings.HasPrefix(level, kind+"-reserved") })
		if i >= 0 && cgroup == "" && !c.hasKubeletFlag(kind+"-reserved-cgroup", "enforce-node-allocatable") {
			r.bad(item(path+"enforceNodeAllocatable", i), kind+"ReservedCgroup as well", "%s needs a cgroup", k.EnforceNodeAllocatable[i])
		}
	}
}

// validateSyncPeriods checks kube-proxy's periods. It reads only those of the mode that it runs in.
func validateSyncPeriods(r *report, mode string, p *kubeproxy.KubeProxyConfiguration) {
	periods := map[string][2]metav1.Duration{"iptables": {p.IPTables.MinSyncPeriod, p.IPTables.SyncPeriod},
		"ipvs": {p.IPVS.MinSyncPeriod, p.IPVS.SyncPeriod}, "nftables": {p.NFTables.MinSyncPeriod, p.NFTables.SyncPeriod}}[mode]
	path, least, most := "spec.kubeProxyConfiguration."+mode, periods[0].Duration, cmp.Or(periods[1].Duration, 30*time.Second)
	if most < 0 {
		r.bad(path+".syncPeriod", "more than 0s", "%v is out of range", most)
	} else if (least < 0 || least > most) && !r.wasUnread(path+".syncPeriod") {
		r.bad(path+".minSyncPeriod", fmt.Sprintf("0s to the syncPeriod of %v", most), "%v is out of range", least)
	}
}

// hasKubeletFlag reports whether any kubelet has a flag with one of the prefixes.
func (c *Cluster) hasKubeletFlag(prefixes ...string) bool {
	flags := sorted(c.Spec.Components["kubelet"].ExtraArgs)
	for _, h := range c.Spec.Hosts {
		if h.Kubelet != nil {
			flags = append(flags, sorted(h.Kubelet.ExtraArgs)...)
		}
	}
	return slices.ContainsFunc(flags, func(flag string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(flag, prefix) })
	})
}

// logSize accepts a negative size too, which turns log rotation off.
func logSize(value string) Issue { return quantity(strings.TrimPrefix(cmp.Or(value, "0"), "-")) }

var cpus = regexp.MustCompile(`^(\d+(-\d+)?(,\d+(-\d+)?)*)?$`)

func cpuList(value string) Issue {
	if !cpus.MatchString(value) {
		return mistake(value, "is not a list of CPUs", "", "a list such as 0-1,4")
	}
	return Issue{}
}

func reservation(name, value string) Issue {
	return cmp.Or(among("resource", "cpu", "memory", "ephemeral-storage", "pid")(name), quantity(value))
}

func gracePeriod(name, value string) Issue {
	return cmp.Or(signal(name), duration(value), durationOutside("<0")(value))
}

var wholePercent = regexp.MustCompile(`^\+?0*(100|\d\d?)%+$`)

func qosReservation(name, value string) Issue {
	if !wholePercent.MatchString(value) {
		return mistake(value, "is not a whole percentage", "", "0% to 100%")
	}
	return among("resource", "memory")(name)
}

// listenAddress accepts an IP address with or without a port.
func listenAddress(value string) Issue {
	if host, port, err := net.SplitHostPort(value); err == nil && host != "" {
		return cmp.Or(ip(host), between(1, 65535)(strings.TrimLeft(port, "0")))
	}
	return ip(value)
}

// reclaim accepts a quantity or a percentage.
func reclaim(name, value string) Issue {
	if !strings.HasSuffix(value, "%") {
		return cmp.Or(signal(name), quantity(value))
	}
	if n, err := strconv.ParseFloat(strings.TrimRight(value, "%"), 32); err != nil || n < 0 || n > 100 {
		return mistake(value, "is not a percentage", "", "0% to 100%")
	}
	return signal(name)
}

// threshold is like reclaim, except that only a percentage can be 0.
func threshold(name, value string) Issue {
	if q, err := resource.ParseQuantity(value); err == nil && q.IsZero() {
		return mistake(value, "is not a valid threshold", `"0%" to disable it`, "")
	}
	return reclaim(name, value)
}

// kubeletLabel checks a label that a kubelet sets on its own node.
func kubeletLabel(key, value string) Issue {
	if wrong := append(content.IsLabelKey(key), content.IsLabelValue(value)...); len(wrong) > 0 {
		return mistake(key+"="+value, "is not a valid label: "+wrong[0], "", "")
	}
	if reservedLabel.MatchString(key) && !kubeletapis.IsKubeletLabel(key) {
		return Issue{Problem: "a kubelet may not set the label " + key, Next: "move it to the host's labels"}
	}
	return Issue{}
}

var reservedLabel = regexp.MustCompile(`^([^/]*\.)?(kubernetes|k8s)\.io/`)
