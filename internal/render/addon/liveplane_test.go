package addon

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

// here rewrites a host's paths and address in text to those of the test.
func (l *live) here(text string) string {
	return strings.NewReplacer("/etc/kubernetes", l.dir+"/etc/kubernetes", "/var/lib/quorate", l.dir+"/var/lib/quorate",
		"/var/log/", l.dir+"/var/log/",
		"https://127.0.0.1:6443", "https://"+liveAddress+":6443").Replace(text)
}

func (l *live) write(t *testing.T, f host.File) string {
	return l.put(t, f.Path, l.here(string(f.Content)))
}

func (l *live) put(t *testing.T, path, text string) string {
	return testenv.CreateFile(t, l.dir+path, text, 0o600)
}

func startLive(t *testing.T) *live {
	l := &live{versions: artifacttest.Versions(t), dir: t.TempDir(), host: hosttest.New("cp1")}
	l.host.DialTo("tcp", "127.0.0.1:6443", "tcp", liveAddress+":6443")
	for _, b := range []string{"etcd", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		artifacttest.Binary(t, l.versions, b)
	}
	self := topology.Node{Name: "cp1", Address: liveAddress, ControlPlane: true, Etcd: true}
	l.in = componenttest.Prod("cp1")
	l.in.Self, l.in.EtcdMembers = self, []topology.Node{self}
	l.in.Spec.Kubernetes.Version = l.versions.Kubernetes
	l.in.Spec.Security = "baseline"
	l.in.Spec.Components = map[string]spec.Component{
		"kube-apiserver": {ExtraArgs: map[string]spec.Values{"bind-address": {liveAddress}, "shutdown-delay-duration": {"0s"},
			"endpoint-reconciler-type": {"none"}}}, // otherwise 1.37 refuses to advertise a loopback address
		"kube-controller-manager": {ExtraArgs: map[string]spec.Values{"bind-address": {liveAddress}}},
		"kube-scheduler":          {ExtraArgs: map[string]spec.Values{"bind-address": {liveAddress}}},
	}
	l.startIssuer(t)
	var err error
	l.shared = pkitest.Keys(t)
	for _, f := range l.shared.Files(l.in.Layout.PKI) {
		l.write(t, f)
	}
	leaves, err := pki.Leaves(self, pki.Inputs{Layout: l.in.Layout.PKI, ControlPlanes: []topology.Node{self},
		Endpoint: l.in.Spec.ControlPlaneEndpoint, ServiceCIDR: l.in.Spec.Network.ServiceCIDR})
	if err != nil {
		t.Fatal(err)
	}
	for _, leaf := range leaves {
		cert, key := pkitest.Issue(t, l.shared, leaf, time.Now())
		l.write(t, host.File{Path: leaf.Path, Content: cert})
		l.write(t, host.File{Path: leaf.KeyPath, Content: key})
	}
	p := l.dir + "/etc/kubernetes/pki/etcd/"
	l.start(t, "etcd", "--name=cp1", "--data-dir="+l.dir+"/etcd", "--unsafe-no-fsync", "--client-cert-auth",
		"--cert-file="+p+"server.crt", "--key-file="+p+"server.key", "--trusted-ca-file="+p+"ca.crt",
		"--listen-client-urls=https://"+liveAddress+":2379", "--advertise-client-urls=https://"+liveAddress+":2379",
		"--listen-peer-urls=http://"+liveAddress+":2380", "--initial-advertise-peer-urls=http://"+liveAddress+":2380",
		"--initial-cluster=cp1=http://"+liveAddress+":2380")
	for _, render := range []component.Renderer{component.APIServer, component.ControllerManager, component.Scheduler} {
		s, err := render(l.in)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range s.Files {
			l.write(t, f.File)
		}
		for _, c := range s.Copies {
			text := testenv.ReadFile(t, l.dir+c.From)
			l.put(t, c.To, string(text))
		}
		_, line, _ := strings.Cut(s.Unit, "ExecStart="+l.in.Layout.Binary(s.Name)+" \\\n")
		line, _, _ = strings.Cut(line, "\nRestart=")
		l.start(t, s.Name, strings.Fields(strings.ReplaceAll(l.here(line), "\\\n", " "))...)
	}
	return l
}

// start runs a binary until the test ends, and restarts it whenever it exits, as systemd would.
func (l *live) start(t *testing.T, name string, args ...string) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	log, err := os.Create(l.dir + "/" + name + ".log")
	if err != nil {
		t.Fatal(err)
	}
	bin := artifacttest.Binary(t, l.versions, name)
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			cmd := exec.CommandContext(ctx, bin, args...)
			cmd.Stdout, cmd.Stderr = log, log
			_ = cmd.Run()
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("%s: …%s", name, text[max(0, len(text)-3000):])
		}
		log.Close()
	})
}
