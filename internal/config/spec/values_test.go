package spec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/config/release"
)

// expectError fails the test unless the error for an input contains want. If want is empty, there must be none.
func expectError(t *testing.T, input string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%q: got %v; want %q", input, err, want)
	}
}

// outcome adds a line to the spec of a valid file and returns the errors, or the warnings if there are none.
func outcome(version, line string) string {
	text := strings.Replace(strings.Replace(good, "v1.36.3", version, 1), "  hosts", "  "+line+"\n  hosts", 1)
	_, warnings, err := Parse("cluster.yaml", []byte(text))
	if err != nil {
		return "error: " + err.Error()
	}
	out := ""
	for _, w := range warnings {
		if w.Kind == Misread || w.Kind == Unused {
			out += "warning: " + w.String()
		}
	}
	return out
}

// expectOutcomes reads lines of "INPUT => TEXT". TEXT is part of an error, or of a warning after "warning"; without it the file is fine.
func expectOutcomes(t *testing.T, version, format, table string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(table)) {
		input, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		want, warns := strings.CutPrefix(want, "warning ")
		got := outcome(version, fmt.Sprintf(format, input))
		if !strings.Contains(got, want) || want == "" && got != "" || strings.HasPrefix(got, "warning") != warns ||
			got != "" && !strings.Contains(got, "cluster.yaml:7:") {
			t.Errorf("%s %s:\n got %s\nwant %s", version, input, got, want)
		}
	}
}

func TestFlagValues(t *testing.T) {
	for _, version := range []string{"v1.33.4", "v1.34.3", "v1.35.2", "v1.36.3", "v1.37.3"} {
		expectOutcomes(t, version, "components: {etcd: {extraArgs: {%s}}}", `
			quota-backend-bytes: 4GB => 4GB is not a valid int64; write 4294967296
			max-request-bytes: 1.5Mi => write 1572864
			election-timeout: 2s => write 2000
			snapshot-count: -1 => not a valid uint64
			heartbeat-interval: 300 => an election-timeout of at least 1500
			heartbeat-interval: 300, election-timeout: 1500, auto-compaction-retention: 8, log-level: warn
			auto-compaction-retention: 2d => write 48h
			log-level: verbose => unknown log level
			tls-min-version: VersionTLS12 => expected TLS1.2 or TLS1.3
			cipher-suites: [TLS_AES_128_GCM_SHA256, TLS_AES_256_GCM_SHA384] => warning only the last`)
		expectOutcomes(t, version, "components: {kube-apiserver: {extraArgs: {%s}}}", `
			enable-aggregator-routing: on => write "true"
			watch-cache: "" => not a boolean
			watch-cache: False, event-ttl: 0, goaway-chance: .001, v: 4, audit-log-maxage: 0, runtime-config: "api/beta=false,batch/v1"
			runtime-config: "v1=true,/v1,api/v1/pods, apps/v1/daemonsets=false,apiextensions.k8s.io/v1"
			runtime-config: x/v1 => has no API version x/v1
			runtime-config: resource.k8s.io/v1alpha2=false => has no API version
			runtime-config: batch/v1=on => write "true"
			runtime-config: api/alpha=on => write "true"
			goaway-chance: 0.1 => at most 0.02
			audit-log-maxbackup: -1 => at least 0
			service-account-max-token-expiration: 30m => at least 3600s
			event-ttl: 3600 => not a duration
			audit-log-maxsize: 100M => a whole number without a unit
			audit-log-batch-max-wait: 5 => not a duration
			audit-log-maxage: 030 => warning an octal number, which is 24
			goaway-chance: 1% => not a number
			enable-admission-plugins: "NodeRestriction, AlwaysPullImages" => unknown admission plugin " AlwaysPullImages"
			enable-admission-plugins: PodSecurityPolicy => unknown admission plugin
			authorization-mode: "Node,rbac" => unknown mode rbac
			tls-cipher-suites: ECDHE-RSA-AES128-GCM-SHA256 => unknown cipher suite
			feature-gates: "kube:AllBeta=false, UserNamespacesSupport=true"
			feature-gates: UserNamespaceSupport=true => did you mean UserNamespacesSupport?
			feature-gates: UserNamespacesSupport => has no =
			feature-gates: PodHostIPs=true => no longer has the feature gate`)
		expectOutcomes(t, version, "components: {%s}", `
			kube-controller-manager: {extraArgs: {cluster-signing-duration: 365d}} => write 8760h
			kube-scheduler: {extraArgs: {leader-elect-lease-duration: 15}} => not a duration
			kube-scheduler: {extraArgs: {leader-elect-lease-duration: 10s}} => must be longer than leader-elect-renew-deadline (10s)
			kube-scheduler: {extraArgs: {leader-elect-lease-duration: 4s, leader-elect-renew-deadline: 3s}}
			kube-controller-manager: {extraArgs: {leader-elect-retry-period: 9s}} => longer than 1.2 times
			kubelet: {extraArgs: {image-gc-high-threshold: 101}} => at most 100
			kubelet: {extraArgs: {topology-manager-policy: strict}} => unknown value strict
			kubelet: {extraArgs: {container-log-max-size: 5MB}} => write 5Mi
			kubelet: {extraArgs: {reserved-cpus: "0,2-3", enforce-node-allocatable: "pods,kube-reserved", read-only-port: 0}}
			kube-proxy: {extraArgs: {masquerade-all: yes}} => write "true"
			kubelet: {extraArgs: {max-pods: 3000000000}} => not a valid int32
			kubelet: {extraArgs: {kube-reserved: "cpu=1,memory=2GB"}} => write 2Gi
			kubelet: {extraArgs: {eviction-hard: "memory.available=5%"}} => has no <
			kubelet: {extraArgs: {eviction-hard: "memory.available<5%", node-labels: "a=b,node.kubernetes.io/c="}}
			kubelet: {extraArgs: {node-labels: node-role.kubernetes.io/worker=}} => may not set the label
			etcd: {extraEnvs: [{name: GOMEMLIMIT, value: 2G}]} => write 2GiB`)
	}
}

func TestOIDCFlags(t *testing.T) {
	expectOutcomes(t, "v1.36.3, flavour: kubeadm", "components: {kube-apiserver: {extraArgs: {%s}}}", `
		oidc-issuer-url: "https://id.test", oidc-client-id: k8s, oidc-required-claim: [a=b, c=d]
		oidc-issuer-url: "https://id.test", oidc-groups-claim: groups => both oidc-issuer-url and oidc-client-id
		oidc-issuer-url: "http://id.test", oidc-client-id: k8s => not an HTTPS URL
		oidc-issuer-url: "https://id.test", oidc-client-id: k8s, oidc-ca-file: /etc/ca.crt, oidc-signing-algs: ES256`)
	expectOutcomes(t, "v1.36.3", `components: {kube-apiserver: {extraArgs: {oidc-issuer-url: "https://id.test%s}}}`, `
		", oidc-client-id: k8s, oidc-username-claim: email, oidc-required-claim: [a=b, "c=d,e"]
		", oidc-client-id: "" => both oidc-issuer-url and oidc-client-id
		?a=b", oidc-client-id: k8s => cannot have a user name, a query
		", oidc-client-id: k8s, oidc-username-claim: "" => an empty claim
		", oidc-client-id: k8s, oidc-required-claim: team => expected claim=value
		", oidc-client-id: k8s, oidc-ca-file: /etc/ca.crt => trust store
		", oidc-client-id: k8s, oidc-signing-algs: ES256 => all asymmetric`)
	expectOutcomes(t, "v1.36.3", "components: {kube-apiserver: {%s}}", "extraEnvs: [{name: SSL_CERT_FILE, value: /etc/ssl/id.crt}]")
}

func TestNamesAndAddressesInFlags(t *testing.T) {
	for _, version := range []string{"v1.33.4", "v1.34.3", "v1.35.2", "v1.36.3", "v1.37.3"} {
		expectOutcomes(t, version, "components: {kube-controller-manager: {extraArgs: {controllers: %q}}}", `
			*,bootstrapsigner,tokencleaner,-node-ipam-controller,-serviceaccount-token-controller
			*,-nosuch => has no controller nosuch
			*,tokencleanr => did you mean tokencleaner?
			*, -ttl => has no controller
			-* => has no controller`)
		expectOutcomes(t, version, "components: {kubelet: {extraArgs: {register-with-taints: %q}}}", `
			a=b:NoSchedule,a:NoExecute,example.com/c=:PreferNoSchedule,d-,a:NoExecute-
			a=b => such as key=value:NoSchedule
			a=b- => such as key=value:NoSchedule
			a:NoSchedule, => such as key=value:NoSchedule
			a=b:noschedule => unknown taint effect
			a=b=c:NoSchedule => not a taint value
			a:NoSchedule, b:NoSchedule => not a taint key
			a=b:NoSchedule,a=c:NoSchedule => given twice`)
		expectOutcomes(t, version, "kubeletConfiguration: {registerWithTaints: [{%s}]}", `
			key: a, value: b, effect: NoExecute
			key: a, effect: Never => unknown taint effect`)
		expectOutcomes(t, version, "components: {kube-proxy: {extraArgs: {%s}}}", `
			metrics-bind-address: "[::]:0", healthz-bind-address: "::1"
			metrics-bind-address: "", healthz-bind-address: "0.0.0.0:10256"
			metrics-bind-address: "all:10249" => not an IP address
			metrics-bind-address: ":10249" => not an IP address
			healthz-bind-address: "0.0.0.0:65536" => not an IP address`)
	}
	expectOutcomes(t, "v1.36.3", "components: {etcd: {extraArgs: {%s}}}", `
		logger: zap, feature-gates: "AllAlpha=false, CompactHashCheck=true"
		logger: capnslog => write zap
		feature-gates: Foo=true => unknown feature gate Foo
		feature-gates: CompactHashCheck=on => not a boolean
		feature-gates: PriorityRequest=true => unknown feature gate`)
	expectOutcomes(t, "v1.37.3", "components: {etcd: {extraArgs: {%s}}}", "feature-gates: PriorityRequest=true")
}

func TestConfigurationValues(t *testing.T) {
	expectOutcomes(t, "v1.36.3", "kubeletConfiguration: {%s}", `
		systemReserved: {memory: 512MB} => systemReserved.memory: 512MB is not a quantity; write 512Mi
		kubeReserved: {disk: 1Gi} => unknown resource disk
		containerLogMaxSize: 50 MiB => write 50Mi
		containerLogMaxSize: "-1", evictionHard: {nodefs.available: 0%, memory.available: 1.5Gi}, readOnlyPort: 0, maxOpenFiles: 1e6
		evictionHard: {memory.free: 5%} => unknown eviction signal
		evictionHard: {nodefs.available: "0"} => "0%" to disable it
		evictionSoft: {memory.available: 1Gi} => needs a grace period
		evictionSoft: {memory.available: 1Gi}, evictionSoftGracePeriod: {memory.available: "90"} => not a duration
		imageGCHighThresholdPercent: 70 => not above the low threshold of 80
		imageGCHighThresholdPercent: 70, imageGCLowThresholdPercent: 0
		imageMaximumGCAge: 7d => not a Duration
		shutdownGracePeriodCriticalPods: 10s => more than the total
		cpuManagerPolicy: Static => expected none or static
		featureGates: {NoSuchThing: true} => unknown feature gate
		maxPods: 0250 => octal number in YAML, which is 168
		streamingConnectionIdleTimeout: 0s => warning the kubelet uses its default instead of 0s`)
	expectOutcomes(t, "v1.36.3", "kubeProxyConfiguration: {%s}", `
		conntrack: {maxPerCore: 0, tcpCloseWaitTimeout: 0s}, nodePortAddresses: [primary]
		conntrack: {tcpEstablishedTimeout: 86400} => not a Duration
		conntrack: {min: -1} => out of range
		nodePortAddresses: [10.0.0.1] => not a CIDR`)
}

func TestGeneratedLimits(t *testing.T) {
	for _, version := range []string{"v1.33.4", "v1.34.3", "v1.35.2", "v1.36.3", "v1.37.3"} {
		expectOutcomes(t, version, "kubeletConfiguration: {%s}", `
			healthzPort: 0, nodeStatusMaxImages: -1, containerLogMonitorInterval: 3s, memoryThrottlingFactor: 1, hairpinMode: none
			healthzPort: 65536 => at most 65535
			nodeStatusMaxImages: -2 => at least -1
			containerLogMonitorInterval: 2999ms => at least 3s
			memoryThrottlingFactor: 0 => more than 0
			memoryThrottlingFactor: 80 => at most 1.0
			maxParallelImagePulls: 0 => at least 1
			nodeLeaseDurationSeconds: 0 => warning uses its default
			topologyManagerScope: node => expected container or pod
			evictionSoftGracePeriod: {memory.available: -1m} => at least 0s
			qosReserved: {memory: 2Gi} => not a whole percentage
			qosReserved: {memory: 50%}, shutdownGracePeriod: 1s
			shutdownGracePeriod: 900ms => at least 1s
			crashLoopBackOff: {maxContainerRestartPeriod: 6m} => at most 300s
			serializeImagePulls: true, maxParallelImagePulls: 2 => conflicts with serializeImagePulls
			imageMaximumGCAge: 1m => not above the minimum age of 2m0s
			imageMaximumGCAge: 1m, imageMinimumGCAge: 30s
			enforceNodeAllocatable: [pods, system-reserved] => systemReservedCgroup
			enforceNodeAllocatable: [pods, kube-reserved], kubeReservedCgroup: /kube.slice`)
		expectOutcomes(t, version, "kubeProxyConfiguration: {%s}", `
			configSyncPeriod: 0s, oomScoreAdj: -1000, ipvs: {minSyncPeriod: 1m}, nftables: {minSyncPeriod: 1m, syncPeriod: 2m}
			metricsBindAddress: 0.0.0.0, healthzBindAddress: "[::]:10256"
			metricsBindAddress: "localhost:10249" => not an IP address
			configSyncPeriod: -1s => more than 0s
			oomScoreAdj: -1001 => at least -1000
			iptables: {masqueradeBit: 32} => at most 31
			nftables: {minSyncPeriod: 1m} => the syncPeriod of 30s`)
	}
}

func TestFieldsFollowTheVersion(t *testing.T) {
	expectOutcomes(t, "v1.35.2", "kubeletConfiguration: {%s}", `
		imageMinimumGCAge: -1s
		memoryReservationPolicy: None => warning only later versions`)
	expectOutcomes(t, "v1.36.3", "kubeletConfiguration: {%s}", `
		imageMinimumGCAge: -1s => at least 0s
		memoryReservationPolicy: None
		defaultPodSysctls: {net.core.somaxconn: "1024"} => warning only later versions`)
	expectOutcomes(t, "v1.37.3", "kubeletConfiguration: {%s}", `
		defaultPodSysctls: {net.core.somaxconn: "1024"}, featureGates: {DefaultPodSysctls: true}
		defaultPodSysctls: null
		clientCertificateKeyAlgorithm: ECDSA-P256 => warning only later versions
		defaultPodSysctls: {net.core.somaxconn: 1024} => write "1024"`)
}

func TestSchedulerFieldsFollowTheVersion(t *testing.T) {
	expectOutcomes(t, "v1.35.3", "kubeSchedulerConfiguration: {%s}", `
		kind: KubeSchedulerConfiguration, enableProfiling: false, clientConnection: {qps: 100}
		profiles: [{plugins: {score: {enabled: [{name: NodeAffinity, weight: 2}]}}}]
		profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}]}]
		profiles: [{plugins: {placementGenerate: {}}}] => kube-scheduler 1.35 does not start
		profiles: [{schedulerName: a}, {plugins: {placementScore: {}}}] => profiles[1].plugins.placementScore`)
	expectOutcomes(t, "v1.36.3", "kubeSchedulerConfiguration: {%s}", `
		percentageOfNodesToScore: 10
		profiles: [{plugins: {placementGenerate: {}, placementScore: {}}}]
		profiles: [{plugins: {podGroupPostFilter: {}}}] => kube-scheduler 1.36 does not start`)
	expectOutcomes(t, "v1.37.3", "kubeSchedulerConfiguration: {%s}", `
		profiles: [{plugins: {podGroupPostFilter: {}}}]
		profiles: [{plugins: {placementFeasible: {}}}] => kube-scheduler 1.37 does not start
		profiles: [{percentageOfPlacementsToScore: 10}] => kube-scheduler 1.37 does not start
		percentageOfPlacementsToScore: 10 => kube-scheduler 1.37 does not start`)
}

func TestNoValueChangesSilently(t *testing.T) {
	expectOutcomes(t, "v1.36.3", "%s", `
		keep: {snapshots: {everyHours: 0}} => 0 is not a valid value; choose another, or remove the key to use the default, 6
		keep: {snapshots: {everyHours: }}
		pki: {certificateDays: "0"} => certificateDays
		network: {cni: ""} => remove the key to use the default, bridge
		ssh: {port: 0} => not a valid value
		upgrade: {maxUnavailable: 0} => maxUnavailable
		ssh: {keyFile: ""}
		ssh: {user: “ops”} => warning typographic quotes were read as straight quotes; write "ops"
		ssh: {user: “ops} => unmatched typographic quote
		certSANs: [“a.example, b.example”] => certSANs
		components: {etcd: {extraEnvs: [{name: A, value: users’}]}}`)
	expectOutcomes(t, "v1.36.3", "%s", "ssh: {user: o\u200bps} => warning U+200B\nssh: {user: ops} # a\u00a0comment")
	for text, want := range map[string]any{"upgrade: {drain: false}": false, "ssh: {port: 0122}": 122} {
		c := mustParse(t, "cluster.yaml", []byte(strings.Replace(good, "  hosts", "  "+text+"\n  hosts", 1)))
		if want != c.Spec.Upgrade.Drains() && want != c.Spec.SSH.Port {
			t.Errorf("%s was not read as %v", text, want)
		}
	}
}

func TestHostValues(t *testing.T) {
	long := strings.Repeat("a.", 31) + "bc"
	for host, want := range map[string]string{
		"name: " + long[:63]:          "",
		"name: " + long:               "a node with a name of 64 characters cannot register",
		`name: n, ssh: {jump: ""}`:    "an empty value does not override spec.ssh.jump",
		`name: n, ssh: {keyFile: ""}`: "",
	} {
		text := strings.Replace(good, "  hosts:\n", "  ssh: {jump: gate}\n  hosts:\n    - {address: 10.9.9.9, roles: [worker], "+host+"}\n", 1)
		_, _, err := Parse("cluster.yaml", []byte(text))
		expectError(t, host, err, want)
	}
}

// Released versions accepted these values, so every command except validate still does, and reports how it interprets them.
func TestReplacedValuesStillLoad(t *testing.T) {
	for _, line := range []string{"ssh: {port: 0}", "upgrade: {maxUnavailable: 0}", "keep: {snapshots: {everyHours: 0}}", `security: ""`,
		"kubeletConfiguration: {maxPods: 0250}"} {
		text := []byte(strings.Replace(good, "  hosts", "  "+line+"\n  hosts", 1))
		_, warnings, err := Check("cluster.yaml", text)
		if err != nil || !slices.ContainsFunc(warnings, func(w Warning) bool { return w.Kind == Misread && w.Line == 7 }) {
			t.Errorf("%s: %v, %v", line, warnings, err)
		}
		if _, _, err := CheckStrictly("cluster.yaml", text); err == nil {
			t.Errorf("%s is valid", line)
		}
	}
}

// A field that the library lacks would be refused as an unknown key.
func TestLibraryHasEveryKubeletField(t *testing.T) {
	declared := map[string]bool{}
	for _, f := range fieldsOf(reflect.TypeFor[kubelet.KubeletConfiguration]()) {
		declared[f.key] = true
	}
	for name := range release.Fields("kubelet", release.Default) {
		if top, _, _ := strings.Cut(name, "."); !declared[strings.TrimSuffix(top, "[]")] {
			t.Errorf("k8s.io/kubelet lacks the field %s; update the libraries of Kubernetes", top)
		}
	}
}
