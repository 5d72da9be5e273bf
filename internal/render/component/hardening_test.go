package component_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
)

// A service with its own user reads only its copies, including of every key, and never root's files or another service's.
func TestServicesReadCopies(t *testing.T) {
	in := componenttest.Prod("cp1")
	in.Members, in.Spec.Security = in.EtcdMembers, "restricted"
	for v, least := range map[model.Component]int{model.Etcd: 5, model.APIServer: 17, model.ControllerManager: 8, model.Scheduler: 8} {
		s, err := component.Table[v].Render(in)
		if err != nil {
			t.Fatal(err)
		}
		root, own := in.Layout.Kubernetes+"/", in.Layout.Private(v)+"/"
		text := strings.ReplaceAll(s.Unit, "EnvironmentFile="+in.Layout.Etcd.Initial, "") // systemd reads it
		for _, f := range s.Files {
			text += string(f.Content)
			if !strings.HasPrefix(f.Path, root) {
				t.Errorf("%s: %s does not lie below %s", v, f.Path, root)
			}
		}
		if strings.Contains(text, root) {
			t.Errorf("%s reads root's files:\n%s", v, text)
		}
		if s.User != in.Layout.Unit(v) || !strings.Contains(s.Unit, "\nUser="+s.User+"\nGroup="+s.User+"\n") {
			t.Errorf("%s runs as %q", v, s.User)
		}
		if len(s.Copies) < least {
			t.Errorf("%s has %d copies, and should have %d at least: %v", v, len(s.Copies), least, s.Copies)
		}
		for _, c := range s.Copies {
			if strings.Replace(c.To, own, root, 1) != c.From || !strings.Contains(text, c.To) {
				t.Errorf("%s: %v", v, c)
			}
		}
		for _, name := range s.Certs {
			pair := in.Layout.PKI.Leaf(name)
			for _, from := range []string{pair.Cert, pair.Key} {
				if !slices.Contains(s.Copies, service.Copy{From: from, To: strings.Replace(from, root, own, 1)}) {
					t.Errorf("%s has no copy of %s", v, from)
				}
			}
		}
	}
}

// The node-local load balancers share one user, and have a capability only for privileged ports.
func TestDoorsShareAUser(t *testing.T) {
	for port, capability := range map[string]bool{"8443": false, "443": true} {
		in := builtin("cp1")
		in.Spec.ControlPlaneEndpoint = "api.prod.internal:" + port
		for _, v := range model.LocalLBs {
			s, err := component.Table[v].Render(in)
			if err != nil {
				t.Fatal(err)
			}
			if s.User != in.Layout.LocalLBUser || !strings.Contains(s.Unit, "\nUser="+s.User+"\nGroup="+s.User+"\n") {
				t.Errorf("%s runs as %q", v, s.User)
			}
			if strings.Contains(s.Unit, "\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n") != capability ||
				strings.Contains(s.Unit, "\nCapabilityBoundingSet=\n") == capability {
				t.Errorf("%s on port %s:\n%s", v, port, s.Unit)
			}
		}
	}
}

// quorate-lb reads copies of certificates and keys, even if the cluster's are in another directory.
func TestBalancerReadsCopies(t *testing.T) {
	for _, dir := range []string{"/etc/kubernetes/pki", "/etc/ssl/k8s"} {
		in := builtin("cp1")
		in.Layout = in.Layout.With(map[string]string{"pki": dir}, nil, nil)
		s := mustRender(t, component.Balancer, in)
		want := []service.Copy{}
		for _, name := range []string{"apiserver-etcd-client.crt", "apiserver-etcd-client.key", "ca.crt", "etcd/ca.crt"} {
			want = append(want, service.Copy{From: dir + "/" + name, To: in.Layout.Private(model.Balancer) + "/pki/" + name})
		}
		if !slices.Equal(s.Copies, want) {
			t.Errorf("copies %v, want %v", s.Copies, want)
		}
		if text := string(s.Files[0].Content); strings.Contains(text, dir) {
			t.Errorf("it reads root's files:\n%s", text)
		}
	}
}

// A mount namespace would hide a kubelet's mounts from containers, and fsGroup needs the setgid bit. In an adopted cluster, mount helpers
// may need more privileges.
func TestKubeletMounts(t *testing.T) {
	in := componenttest.Prod("w1")
	ours := mustRender(t, component.Kubelet, in)
	for line := range strings.Lines(ours.Unit) {
		for _, makes := range []string{"Private", "Protect", "ReadOnly", "ReadWrite", "Inaccessible", "Bind", "TemporaryFileSystem",
			"RootDirectory", "MountFlags", "RestrictSUIDSGID", "NoNewPrivileges"} {
			if strings.HasPrefix(line, makes) {
				t.Errorf("the kubelet's unit has %s", line)
			}
		}
	}
	adopted := in
	adopted.Spec.Adopted, adopted.Layout.Origins = &spec.Adopted{}, model.AllOf(model.FoundPods)
	theirs := mustRender(t, component.Kubelet, adopted)
	if !strings.Contains(ours.Unit, "\nRestrictNamespaces=yes\n") || strings.Contains(theirs.Unit, "Restrict") {
		t.Errorf("ours:\n%s\nin an adopted cluster:\n%s", ours.Unit, theirs.Unit)
	}
}

// Under SELinux, no tool of the pod network is started directly from within the sandbox.
func TestPodNetworkWithSELinux(t *testing.T) {
	in := componenttest.Prod("w1")
	in.SELinux, in.Spec.Network.Tunnel, in.Interface = true, true, "eth0"
	s := mustRender(t, component.PodNetwork, in)
	text := dump(s)
	for line := range strings.Lines(text) {
		key, command, _ := strings.Cut(line, "=")
		if strings.HasPrefix(key, "Exec") && command[0] != '+' && !strings.HasPrefix(strings.TrimPrefix(command, "-"), "/usr/bin/env /") {
			t.Error(line)
		}
	}
	if !strings.Contains(text, "ExecStart=-/usr/bin/env /sbin/ip link add") || strings.Count(text, "NoNewPrivileges=yes") != 2 {
		t.Errorf("a command may no longer fail, or a sandbox is gone:\n%s", text)
	}
}
