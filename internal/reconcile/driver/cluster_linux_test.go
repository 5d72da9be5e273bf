package driver_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

const oldVersion = "v1.35.1"

// cluster is a healthy cluster, in which a test makes one host differ from the goal.
type cluster struct {
	t             *testing.T
	env           remote.Env
	id            model.HostID
	have          model.Host
	host, sibling *sandbox // sibling is cp2
}

func (c change) setUp(t *testing.T, log *recording) *cluster {
	t.Helper()
	in := observetest.Parse(t, []byte(clusterFile+c.spec))
	for name := range strings.FieldsSeq("etcd kube-apiserver kubeadm kubectl kubelet quorate-lb") {
		in.Artifacts.AMD64.Binaries = append(in.Artifacts.AMD64.Binaries, artifact.File{Name: name})
	}
	g := testenv.Must(goal.Build(in.File, in.Artifacts, map[model.HostID]goal.HostTraits{
		"cp1": {APIServer: oldVersion}, "cp3": {NewMember: true}, "w1": {EndpointAt: []string{"127.0.0.1"}}}))
	w := &cluster{t: t, id: c.on, have: g.Want.Hosts[c.on], host: newSandbox(t, string(c.on), log), sibling: newSandbox(t, "cp2", log)}
	w.env = remote.Env{Host: w.host, Goal: g, Have: g.Want.Clone(), Shared: new(pkitest.Keys(t)), Joined: true,
		Say: log.printf, Keep: func(path, at string) { log.printf("backed up %s to %s", path, at) },
		CrashLooping: func(model.Component) bool { return false }, API: w.api,
		Etcd: w.etcd,
		EtcdOn: func(context.Context, model.HostID) (*etcd.Client, error) {
			return nil, errors.New("no connection to this member")
		},
		On: func(id model.HostID) host.Host { return map[model.HostID]host.Host{c.on: w.host, "cp2": w.sibling}[id] },
		At: func(address string) model.HostID {
			id, _ := lists.Find(g.IDs(), func(id model.HostID) bool { return strings.Contains(address, g.Hosts[id].Node.Address) })
			return id
		}}
	w.env.Have.Leader = "cp2"
	w.populate(w.host)
	w.populate(w.sibling)
	c.differ(w)
	w.env.Have.Put(c.on, w.have)
	return w
}

// step returns the step that the rules propose for a component.
func (w *cluster) step(first model.Component) step.Action {
	for _, rule := range step.Rules() {
		for _, s := range rule(w.env.Have, w.env.Goal.Want) {
			if run, is := s.(run.Step); is && run.ID == w.id && run.Set[0] == first {
				return run
			}
		}
	}
	w.t.Fatalf("no rule proposes a step for %s", first)
	return nil
}

// flags are those of adopted components, from before cp3 joined.
var flags = map[model.Component]string{
	model.Etcd: "--name=NAME --listen-peer-urls=https://ADDRESS:2380 --initial-cluster-state=new " +
		"--initial-cluster=cp1=https://192.0.2.11:2380,cp2=https://192.0.2.12:2380",
	model.APIServer: "--advertise-address=ADDRESS --etcd-servers=https://192.0.2.11:2379,https://192.0.2.12:2379 --event-ttl=2h",
	model.Scheduler: "--config=/etc/kubernetes/kube-scheduler.yaml",
	model.Kubelet:   "--node-ip=ADDRESS --pod-infra-container-image=pause",
	model.Nginx:     "-c /etc/nginx.conf",
}

const proxyConfig = `events {}
stream {
  upstream api { # ours
    server 192.0.2.11:6443;
    server 192.0.2.12:6443;
  }
  server { listen 127.0.0.1:6443; proxy_pass api; }
}
`

// bystanders are files that no change may touch.
var bystanders = map[string]string{
	"/etc/kubernetes/manifests/web.yaml":               "kind: Pod\n",
	"/etc/systemd/system/web.service":                  "[Service]\n",
	"/run/running/web.service":                         "old process",
	"/etc/systemd/system/kubelet.service.d/proxy.conf": "[Service]\nEnvironment=NO_PROXY=*\n",
}

// populate gives a host the files of its components, and some that are not quorate's.
func (w *cluster) populate(s *sandbox) {
	g := w.env.Goal
	h := g.Hosts[model.HostID(s.name)]
	s.put("/etc/nginx.conf", proxyConfig)
	s.put("/etc/kubernetes/kube-scheduler.yaml", "kind: KubeSchedulerConfiguration\n")
	for file, text := range bystanders {
		s.put(file, text)
	}
	s.install(g.Layout.Binary("kubeadm"), "#!/bin/sh\nexec kubeadm \"$@\"\n")
	s.install(g.Layout.Binary("quorate-lb"), "#!/bin/sh\n")
	s.install(g.Layout.Binary("containerd"), "#!/bin/sh\n")
	for v := range model.NumComponents {
		svc, binary := h.Services[v], "/opt/bin/"+v.String()
		if svc == nil {
			continue
		}
		args := strings.NewReplacer("NAME", s.name, "ADDRESS", h.Node.Address).Replace(flags[v])
		for _, c := range svc.Copies {
			s.put(c.From, path.Base(c.From))
		}
		s.install(g.VersionLink(v.String()), "#!/bin/sh\n# new\n")
		s.put("/run/running/"+svc.Name+".service", "old process")
		switch {
		case svc.IsPod():
			s.put(svc.Path(), fmt.Sprintf("# edited\nkind: Pod\nspec:\n  containers:\n  - name: %s\n    image: registry.example/%[1]s:%s\n"+
				"    command:\n    - %s\n", v, oldVersion, strings.Join(strings.Fields(v.String()+" "+args), "\n    - ")))
		case svc.IsAdopted():
			s.install(binary, "#!/bin/sh\n")
			s.put(svc.Path(), fmt.Sprintf("[Service]\n# edited\nExecStart=%s %s\n", binary, args))
		default:
			s.put(svc.Path(), "[Service]\n")
		}
	}
}

func (w *cluster) etcd(ctx context.Context) (*etcd.Client, error) {
	c, err := etcd.Connect(ctx, hosttest.New("cp2"), &tls.Config{}, "cp2:2379")
	if err != nil {
		return nil, err
	}
	c.Etcd.Close()
	// Of the calls that bypass the client's interfaces, the drivers make only the one for the member's version.
	status := func(_ context.Context, method string, _, reply any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
		if r, is := reply.(*etcdserverpb.StatusResponse); is {
			r.Version = "3.6.8"
			return nil
		}
		return errors.New("unexpected call of " + method)
	}
	c.Etcd, err = clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + w.t.TempDir() + "/none"},
		DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(status)}})
	if err == nil {
		c.Etcd.Cluster = members{}
		w.t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// members is the member list of the cluster's etcd, in which cp3 has not started yet.
type members struct{ clientv3.Cluster }

func (members) MemberList(context.Context, ...clientv3.OpOption) (*clientv3.MemberListResponse, error) {
	var list clientv3.MemberListResponse
	for i, name := range []string{"cp1", "cp2", ""} {
		url := fmt.Sprintf("https://192.0.2.1%d:2380", i+1)
		list.Members = append(list.Members, &etcdserverpb.Member{ID: uint64(i + 1), Name: name, PeerURLs: []string{url}})
	}
	return &list, nil
}

// api serves kubeadm's configuration.
func (w *cluster) api(ctx context.Context) (*kubeapi.Client, error) {
	const config = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.36.3\n"
	return remotetest.FakeAPI(w.t, func(*http.Request) (int, any) {
		return http.StatusOK, map[string]any{"data": map[string]string{"ClusterConfiguration": config}}
	})(ctx)
}

func (w *cluster) definition(v model.Component) string {
	return w.env.Goal.Hosts[w.id].Services[v].Path()
}

// difference makes the host differ from the goal.
type difference func(*cluster)

func all(differences ...difference) difference {
	return func(w *cluster) {
		for _, d := range differences {
			d(w)
		}
	}
}

func each(set []model.Component, change func(*model.ComponentState)) difference {
	return func(w *cluster) {
		for _, v := range set {
			change(&w.have.Components[v])
		}
	}
}

func outdated(set ...model.Component) difference {
	return each(set, func(s *model.ComponentState) { s.Disk, s.Running = model.Is("old"), model.Is("old") })
}

func stopped(set ...model.Component) difference {
	return each(set, func(s *model.ComponentState) { s.Running = model.Is("") })
}

func oldKeys(set ...model.Component) difference {
	return each(set, func(s *model.ComponentState) { s.Running = model.OlderKeys() })
}

func oldMinor(set ...model.Component) difference {
	return each(set, func(s *model.ComponentState) {
		s.Disk, s.Running, s.Version = model.Is(service.OtherBinary), model.Is(service.OtherBinary), oldVersion
	})
}

// movedTo moves the definitions of components into a directory.
func movedTo(dir string, set ...model.Component) difference {
	return func(w *cluster) {
		for _, v := range set {
			w.host.move(w.definition(v), path.Join(dir, path.Base(w.definition(v))))
			w.have.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		}
	}
}

func missing(set ...model.Component) difference { return movedTo("/tmp", set...) }

func learner(w *cluster) {
	w.have.Etcd.Data, w.have.Etcd.Healthy, w.have.Etcd.Member = model.Is(false), model.Is(false), model.Is(model.Learner)
}

func drained(w *cluster)     { w.have.Node.Drained = model.Is(true) }
func uncertified(w *cluster) { w.env.Joined = false }
func encrypting(w *cluster)  { w.have.Keyring.Generations[model.EncryptionKey] = 1 }
func notReady(w *cluster)    { w.have.Ready = model.Is(false) }
