package spec

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
)

// An unknown flag would make a component exit at every start. Hidden flags are accepted, and so is any flag of a version without flag
// data.
func TestUnknownFlags(t *testing.T) {
	const version = "  kubernetes: {version: v1.36.3}\n"
	for _, x := range []struct{ version, more, want string }{
		{version, "components: {kube-apiserver: {extraArgs: {event-tll: 2h}}}",
			"kube-apiserver has no flag event-tll in this version; did you mean event-ttl?"},
		{version, "components: {kube-apiserver: {extraArgs: {event-ttl: 2h, apiserver-count: '3'}}}", ""},
		{version, "components: {kubelet: {extraArgs: {global-housekeeping-interval: 1m0s}}}", ""},
		{version, "components: {kubelet: {extraArgs: {event-ttl: 2h}}}", "kubelet has no flag event-ttl"},
		{version, "components: {etcd: {extraArgs: {enable-v2: 'false'}}}", "etcd has no flag enable-v2"},
		{version, "components: {etcd: {extraArgs: {quota-backend-bytes: '4294967296'}}}", ""},
		{version, "artifacts: {versions: {etcd: 3.5.21}}\n  components: {etcd: {extraArgs: {enable-v2: 'false'}}}", ""},
		{strings.Replace(version, "1.36.3", "1.35.2", 1), "components: {kube-apiserver: {extraArgs: {event-tll: 2h}}}", "no flag event-tll"},
		{version, "artifacts: {versions: {etcd: 3.7.5}}\n  components: {etcd: {extraArgs: {feature-gates: A=true, enable-v2: 'false'}}}",
			"etcd has no flag enable-v2"},
	} {
		text := strings.Replace(strings.Replace(good, version, x.version, 1), "  hosts", "  "+x.more+"\n  hosts", 1)
		_, _, err := Parse("cluster.yaml", []byte(text))
		expectError(t, x.version+x.more, err, x.want)
	}
}

// Removed flags are read from source code and known flags from --help. The two must agree.
func TestLostFlags(t *testing.T) {
	lists := [][2]string{{"v1.34.3", flags134}, {"v1.36.3", flags136}, {"v1.37.3", flags137}}
	for i, of := range lists {
		for _, earlier := range lists[:i+1] {
			for line := range strings.Lines(earlier[1]) {
				binary, flag, _ := strings.Cut(strings.TrimSpace(line), " ")
				version, has := of[0], strings.Contains(of[1], line)
				if binary == "etcd" {
					version, has = "3.6.8", true
				}
				if release.Lost(binary, version, flag) == has {
					t.Errorf("%s %s has --%s: %v; make versions says otherwise", binary, version, flag, has)
				}
			}
		}
	}
}
