package spec_test

import (
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/config/spec"
)

// refusal returns why validation rejects a flag, or "" if it is accepted. Flags that quorate sets itself are not tried.
func refusal(v artifact.Versions, component, flag, value string) (why string, tried bool) {
	_, _, err := spec.Parse("cluster.yaml", fmt.Appendf(nil, `{apiVersion: quorate.dev/v1alpha1, kind: Cluster, metadata: {name: a}, spec: {
kubernetes: {version: %s}, artifacts: {versions: {etcd: %s}}, controlPlaneEndpoint: "api.a.example:8443",
components: {%s: {extraArgs: {%s: %q}}}, hosts: [{name: a, address: 192.0.2.1, roles: [control-plane]}]}}`,
		v.Kubernetes, v.Etcd, component, flag, value))
	if err == nil {
		return "", true
	}
	return err.Error(), !strings.Contains(err.Error(), "quorate manages")
}

var (
	helpFlag    = regexp.MustCompile(`(?m)^ +(?:-\w, )?--([\w-]+)(?: (\S+))?(?:  +(.*))?$`)
	helpGate    = regexp.MustCompile(`(?m)^\s+(?:kube:)?(\w+)=true\|false .*default=(\w+)`)
	controllers = regexp.MustCompile(`All controllers: ([\w, -]+)`)
	admission   = regexp.MustCompile(`Comma-delimited list of admission plugins: ([\w, ]+)\.`)
)

// The flag data is generated from source code. Every flag in a real binary's --help must be accepted, and a value of the wrong type
// rejected.
func TestFlagsAgreeWithHelp(t *testing.T) {
	v := artifacttest.Versions(t)
	valid := map[string]string{"": "true", "duration": "1m", "int": "1", "int32": "1", "float": "0.5", "float32": "0.5", "ip": "::1"}
	inRange := map[string]string{"goaway-chance": "0.01", "service-account-max-token-expiration": "2h", "container-log-max-files": "2",
		"leader-elect-renew-deadline": "12s", "leader-elect-retry-period": "3s"}
	for _, component := range spec.ComponentNames()[1:] {
		out, _ := exec.Command(artifacttest.Binary(t, v, component), "--help").CombinedOutput()
		accepts := func(flag, value string) {
			if why, tried := refusal(v, component, flag, value); tried && why != "" {
				t.Error(why)
			}
		}
		flags := helpFlag.FindAllStringSubmatch(string(out), -1)
		if len(flags) < 40 {
			t.Fatalf("%s --help has only %d flags:\n%s", component, len(flags), out)
		}
		for _, m := range flags {
			value, typed := valid[m[2]]
			why, tried := refusal(v, component, m[1], "word")
			ofLibrary := m[1] == "help" || m[1] == "housekeeping-interval" ||
				strings.Contains(m[3], "cadvisor flag") // only their names are known
			if typed {
				accepts(m[1], cmp.Or(inRange[m[1]], value))
			}
			if tried && (strings.Contains(why, "has no flag") || typed && why == "" && !ofLibrary) {
				t.Errorf("%s --%s has the type %q, and validation says %q of a word", component, m[1], m[2], why)
			}
		}
		for _, m := range helpGate.FindAllStringSubmatch(string(out), -1) {
			accepts("feature-gates", m[1]+"=true")
			accepts("feature-gates", m[1]+"=false")
		}
		if component == "kube-controller-manager" {
			accepts("controllers", strings.ReplaceAll(controllers.FindStringSubmatch(string(out))[1], " ", ""))
		}
		if m := admission.FindStringSubmatch(string(out)); m != nil {
			accepts("enable-admission-plugins", strings.ReplaceAll(m[1], " ", ""))
		}
	}
}

// etcd's --help has no types, but --version parses the flags and starts nothing.
func TestFlagsAgreeWithEtcd(t *testing.T) {
	v := artifacttest.Versions(t)
	etcd := artifacttest.Binary(t, v, "etcd")
	for _, flag := range strings.Fields("quota-backend-bytes max-txn-ops grpc-keepalive-timeout pre-vote max-concurrent-streams no-such " +
		"feature-gates") {
		for _, value := range []string{"1", "-1", "0x10", "5s", "2G", "no", "", "Foo=true", "CompactHashCheck=true", "AllBeta=false"} {
			why, _ := refusal(v, "etcd", flag, value)
			if err := exec.Command(etcd, "--"+flag+"="+value, "--version").Run(); (err == nil) != (why == "") {
				t.Errorf("--%s=%s: etcd says %v, and validation %q", flag, value, err, why)
			}
		}
	}
}
