package goal

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func buildOld(t *testing.T, text, version string, seen map[model.HostID]HostTraits) *Goal {
	t.Helper()
	f := file(t, strings.Replace(text, "v1.36.3", version, 1))
	v, err := VersionsOf(f)
	testenv.Check(t, err)
	g, err := Build(f, Artifacts{Versions: v}, seen)
	testenv.Check(t, err)
	return g
}

func TestNewNodeOfAnOlderCluster(t *testing.T) {
	const master, plane = kubeapi.MasterLabel + ":NoSchedule", kubeapi.ControlPlaneLabel + ":NoSchedule"
	for version, want := range map[string]struct{ has, lacks string }{
		"v1.17.5":  {"k8s.gcr.io/coredns:1.6.5 k8s.gcr.io/etcd:3.4.3-0 --container-runtime=remote " + master, plane + " failCgroupV1"},
		"v1.21.2":  {"k8s.gcr.io/coredns/coredns:v1.8.0 k8s.gcr.io/pause:3.4.1", "registry.k8s.io maxParallelImagePulls"},
		"v1.24.3":  {"--container-runtime-endpoint=unix:// " + master + "," + plane, "--container-runtime="},
		"v1.25.3":  {"registry.k8s.io/coredns/coredns:v1.9.3 " + plane, "k8s.gcr.io " + master},
		"v1.27.16": {"maxParallelImagePulls", "--container-runtime"},
	} {
		g := buildOld(t, convertFile, version, map[model.HostID]HostTraits{"cp2": {CgroupV1: true}})
		h := g.Hosts["cp2"]
		got := strings.Join(h.Images, " ")
		for _, f := range h.Services[model.Kubelet].Rendered() {
			got += string(f.Content)
		}
		for text, wanted := range map[string]bool{want.has: true, want.lacks: false} {
			for word := range strings.FieldsSeq(text) {
				if strings.Contains(got, word) != wanted {
					t.Errorf("%s: has %s: %v", version, word, !wanted)
				}
			}
		}
		single, err := SingleImages(g.File, g.Artifacts.Versions, artifact.KubeadmImages(false))
		if err != nil || (single["pause"] == h.Inputs.ImagePause) != strings.Contains(got, "k8s.gcr.io") {
			t.Errorf("%s: quorate brings %v (%v)", version, single, err)
		}
		n := kubeapi.NodeStatus{Version: "v1.17.5", Labels: map[string]string{kubeapi.MasterLabel: ""}}
		if !g.NodeFits("cp1", n) || g.NodeFits("cp2", n) {
			t.Errorf("%s: only a new node needs the annotation", version)
		}
	}
}

func TestAdminKeepsItsGroup(t *testing.T) {
	admin := func(version, group string, certs map[string][]byte) pki.Cert {
		g := buildOld(t, convertFile, version, map[model.HostID]HostTraits{"cp2": {Certs: certs}})
		c, _ := lists.Find(g.Hosts["cp2"].Certs, func(c pki.Cert) bool { return c.Name == pki.AdminConf })
		if !slices.Equal(c.Organizations, []string{group}) {
			t.Errorf("%s: %v, want %s", version, c.Organizations, group)
		}
		return c
	}
	old := admin("v1.28.15", pki.MastersGroup, nil)
	cert, _ := pkitest.Issue(t, pkitest.Keys(t), old, time.Now())
	admin("v1.29.4", pki.MastersGroup, map[string][]byte{old.Path: cert})
	admin("v1.29.4", pki.KubeadmAdmins, nil)
}

func TestObsoleteMaster(t *testing.T) {
	listed := strings.Replace(convertFile, "name: cp1,", "name: cp1, labels: {"+kubeapi.MasterLabel+": ''},", 1)
	for _, c := range []struct {
		file, from, to string
		want           model.Master
	}{
		{convertFile, "v1.22.4", "v1.23.6", 0},
		{convertFile, "v1.23.6", "v1.24.3", model.MasterLabel | model.OnlyMasterTaint},
		{listed, "v1.23.6", "v1.24.3", model.OnlyMasterTaint},
		{convertFile, "v1.24.3", "v1.24.3", 0},
		{convertFile, "v1.24.3", "v1.25.3", model.MasterTaint | model.OnlyMasterTaint},
		{convertFile, "v1.30.3", "v1.31.4", 0},
	} {
		g := buildOld(t, c.file, c.to, map[model.HostID]HostTraits{"cp1": {APIServer: c.from}})
		if got := g.Want.Hosts["cp1"].Node.Obsolete; got != c.want {
			t.Errorf("%s to %s: %03b, want %03b", c.from, c.to, got, c.want)
		}
	}
}
