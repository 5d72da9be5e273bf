package acceptance

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/ops/adopt"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestScripts(t *testing.T) {
	shelltest.Check(t, hosttest.Scripts(t, func(h host.Host) { _, _ = survey(t.Context(), h) })...)
}

func TestOnlyOfferedHostsAreAdopted(t *testing.T) {
	want, _, err := spec.Parse("cluster.yaml", spec.Init("prod"))
	testenv.Check(t, err)
	found := *want
	found.Spec.Kubernetes.Flavour, found.Spec.Adopted = spec.FlavourKubeadm, &spec.Adopted{From: "kubeadm", Hosts: []string{"old"}}
	found.Spec.Hosts = []spec.Host{{Name: "old", Address: want.Spec.Hosts[0].Address, Roles: []string{spec.RoleControlPlane}}}
	if first, grown, err := grow(found, want); err != nil || len(first.Spec.Hosts) != 1 || len(grown.Spec.Hosts) != 4 {
		t.Errorf("grows from %v to %v: %v", first.Spec.Hosts, grown.Spec.Hosts, err)
	}
	found.Spec.Artifacts.Versions = map[string]string{"etcd": "3.5.21"}
	if first, _, _ := grow(found, want); first.Spec.Artifacts.Versions["etcd"] != "3.5.21" {
		t.Errorf("the adoption changes the versions to %v", first.Spec.Artifacts.Versions)
	}
	found.Spec.Hosts = append(found.Spec.Hosts, spec.Host{Name: "other", Address: "192.0.2.9", Roles: []string{spec.RoleWorker}})
	if _, _, err := grow(found, want); err == nil || !strings.Contains(err.Error(), "includes other") {
		t.Errorf("with a host that was not offered: %v", err)
	}
}

func TestFailureEndsTheTest(t *testing.T) {
	test := Test{Say: t.Logf, Command: func(...string) (traffic.Report, error) { return traffic.Report{}, errors.New("192.0.2.9") }}
	r, err := test.Run(t.Context())
	testenv.Contains(t, r.Text(), "failed: preflight", "not run: fetch, create", "no host was changed")
	if err == nil || r.Passed || test.LeftCluster() || strings.Contains(r.Text(), "192.0.2.9") {
		t.Errorf("%v\n%s", err, r.Text())
	}
}

func TestVerdicts(t *testing.T) {
	short, long := seconds.Seconds(time.Second), seconds.Seconds(time.Minute)
	for i, r := range []traffic.Report{{Writes: 1, LongestGap: short}, {}, {Writes: 1, Lost: []int{1}}, {Writes: 1, LongestGap: long}} {
		if _, err := judgeProbe(r, time.Second); (err == nil) != (i == 0) {
			t.Errorf("%v: %v", r, err)
		}
	}
	for i, f := range []drill.Figure{{Measured: &short}, {}, {Measured: &long}, {Measured: &short, Ongoing: true}} {
		f.Measure = drill.PodAPI
		d := drill.Drill{Figures: []drill.Figure{{Measure: drill.Reads, Measured: &short}, {Measure: drill.Writes, Measured: &short}, f}}
		if _, err := judgeDrill(d, time.Second); (err == nil) != (i == 0) {
			t.Errorf("%+v: %v", f, err)
		}
	}
	for i, r := range []podnetwork.Result{{}, {Unknown: []string{"DNS"}}, {Skipped: []string{"DNS"}}} {
		if err := judgePods([]podnetwork.Result{r}); (err == nil) != (i == 0) {
			t.Errorf("%+v: %v", r, err)
		}
	}
}

func TestSources(t *testing.T) {
	begun, file := time.Unix(100, 0), artifact.File{Blob: host.Blob{SHA256: "a"}}
	for _, c := range []struct {
		source   string
		made     int64
		mirrored []string
		want     string
	}{
		{"upstream", 100, nil, "upstream, in this run"},
		{"upstream", 100, []string{"github.com"}, "upstream with mirrors for github.com, in this run"},
		{"upstream", 99, nil, "upstream or a mirror, fetched earlier"},
		{"modules", 99, nil, "modules, fetched earlier"},
	} {
		index := []artifact.Listed{{Key: artifact.Key{Source: c.source, Component: "etcd", Version: "3.6.5"}, File: file,
			Record: artifact.Record{Made: time.Unix(c.made, 0)}}}
		got, origins := sources([]artifact.File{file, {}}, index, begun, c.mirrored)
		if !slices.Equal(got, []string{c.want + ": etcd 3.6.5"}) || !slices.Equal(origins, []string{c.want}) {
			t.Errorf("got %q from %q, want %s", got, origins, c.want)
		}
	}
}

func TestHandWrittenPodNetworkIsRefused(t *testing.T) {
	for i, w := range []adopt.Workload{{Kind: "DaemonSet", Network: true}, {Kind: "DaemonSet", Images: []string{"weave-kube:2.8.1"}},
		{Kind: "DaemonSet"}, {Kind: "Deployment", Network: true}} {
		if err := requirePlugin(adopt.API{Workloads: []adopt.Workload{w}}); (err == nil) != (i < 2) {
			t.Errorf("%+v: %v", w, err)
		}
	}
}
