package recovery

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

const handWritten = `  controlPlaneEndpoint: api.example.com:6443
  loadBalancer: {kind: external}
  adopted:
    from: units
    hosts: [cp1, w1]
    runs: {etcd: cp1, kube-apiserver: cp1, kube-controller-manager: cp1, kube-scheduler: cp1, kubelet: w1, containerd: w1}
    addresses: {cp1: 192.0.2.1}
`

// savedUnits returns the backup of cp1, with units that start the given binaries, by component.
func savedUnits(other map[string]string) files.Host {
	h := files.Host{Name: "cp1", Address: "192.0.2.1", Units: map[string]files.Unit{}, Tree: files.Tree{Files: map[string]files.File{}}}
	binaries := map[string]string{}
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		binaries[name] = "/opt/k8s/bin/" + name
	}
	maps.Copy(binaries, other)
	for name, binary := range binaries {
		if p := "/etc/systemd/system/" + name + ".service"; binary != "" {
			h.Units[name+".service"], h.Files[p] = files.Unit{Files: []string{p}}, files.File{Text: []byte("[Service]\nExecStart=" + binary + "\n")}
		}
	}
	return h
}

func TestRestoreOfUnitsIsRefused(t *testing.T) {
	for _, c := range []struct {
		units         map[string]string
		version, etcd string
		want          string
	}{
		{units: map[string]string{"kube-scheduler": ""}, want: "does not have kube-scheduler's unit"},
		{units: map[string]string{"kube-apiserver": "/opt/start.sh"}, want: "starts /opt/start.sh"},
		{version: "v1.35.1", want: "the backup is of Kubernetes v1.35.1"},
		{etcd: "3.5.0", want: "the snapshot is of etcd 3.5"},
	} {
		s, do := lostCluster(t, handWritten, "https://api.example.com:6443", savedUnits(c.units))
		s.ob.Goal.Backup.Bundle.ClusterFile = []byte("spec: {kubernetes: {version: '" + c.version + "'}}")
		_, err := s.checkFiles(t.Context(), &do, contents{etcdVersion: c.etcd})
		if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestRestoreOfOldUnitsNeedsContainerd1(t *testing.T) {
	s, _ := lostCluster(t, handWritten, "https://api.example.com:6443", savedUnits(nil))
	for versions, want := range map[[2]string]bool{{"v1.22.4", "2.2.3"}: true, {"v1.22.4", "1.7.27"}: false, {"v1.23.6", "2.2.3"}: false} {
		s.ob.Goal.Artifacts.Versions.Kubernetes, s.ob.Goal.Artifacts.Versions.Containerd = versions[0], versions[1]
		err := s.savedUnit(model.Containerd)
		if refused := err != nil && strings.Contains(err.Error(), "versions.containerd"); refused != want {
			t.Errorf("%s: got %v", versions, err)
		}
	}
}

func TestRestoreOfUnitsNamesItsBinaries(t *testing.T) {
	saved := savedUnits(nil)
	saved.Encryption = "/etc/enc.yaml"
	s, do := lostCluster(t, handWritten, "https://api.example.com:6443", saved)
	notes, err := s.checkFiles(t.Context(), &do, contents{encrypted: "/registry/secrets/a/b"})
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "etcd 3.6.8, kube-apiserver v1.36.3") {
		t.Errorf("%q, %v", notes, err)
	}
	needed := goal.NeededToRestore(s.ob.Goal.File, "amd64").Binaries
	if !slices.Contains(needed, "etcdutl") || slices.Contains(needed, "runc") {
		t.Errorf("it fetches %q", needed)
	}
}

func TestOnlyNewHosts(t *testing.T) {
	s, do := lostCluster(t, handWritten, "https://api.example.com:6443", savedUnits(nil))
	empty := onlyNewHosts(s.ob)
	s.ob.Have.Edit("cp2", func(h *model.Host) { h.Components[model.Etcd].Disk = model.Is("unit") })
	installed := onlyNewHosts(s.ob)
	s.ob.Have.Edit("cp2", func(h *model.Host) { h.Etcd.Recovery.Chosen = do.Model() })
	if resumed := onlyNewHosts(s.ob); !empty || installed || !resumed {
		t.Errorf("an empty host: %t, one with etcd: %t, one that is being restored: %t", empty, installed, resumed)
	}
}
