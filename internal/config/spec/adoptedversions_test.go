package spec

import "testing"

func TestEtcdOfAnOldClusterFollowsAnUpgrade(t *testing.T) {
	for _, c := range []struct{ from, etcd, to, want string }{
		{"kubeadm", "3.4.3", "v1.21.14", "3.4.3"}, {"kubeadm", "3.4.3", "v1.22.4", ""}, {"kubeadm", "3.6.1", "v1.22.4", "3.6.1"},
		{"kubeadm", "3.4.13", "v1.30.3", "3.5.33"}, {"kubeadm", "3.4.13", "v1.31.4", ""},
		{"units", "3.4.13", "v1.21.14", ""}, {"units", "3.4.13", "v1.34.3", "3.5.33"}, {"units", "3.5.9", "v1.34.3", ""},
	} {
		s := Spec{Adopted: &Adopted{From: c.from}, Kubernetes: Kubernetes{Version: "v1.21.2"}}
		s.RecordAdoptedEtcd(c.etcd)
		if got := s.VersionOverrides(c.to)["etcd"]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
		if s.Artifacts.Versions = map[string]string{"etcd": "3.4.16"}; s.VersionOverrides(c.to)["etcd"] != "3.4.16" {
			t.Errorf("%+v: artifacts.versions is ignored", c)
		}
	}
}
