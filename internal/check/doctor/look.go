package doctor

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/check/health"
	"quorate.dev/quorate/internal/check/leads"
	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/packages"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
)

//go:embed look.sh
var lookText string

// mostLogs is the maximum number of failing pods whose logs are read.
const mostLogs = 10

// Seen is an observation, plus the additional data that a diagnosis needs.
type Seen struct {
	*observe.Observation
	now        time.Time
	unknown    []string
	hosts      map[model.HostID]host.Reply
	states     map[model.HostID]*hoststate.State
	processes  map[model.HostID]*processes
	packages   map[model.HostID]*packages.State
	located    map[model.HostID]string // where unresponsive hosts were found
	kubeconfig *clientapi.Config       // this machine's, or nil

	pods     []corev1.Pod
	podLogs  map[string]string // the logs of failing pods in kube-system, by pod name
	webhooks []kubeapi.Webhook // those that fail closed and whose Service has no ready endpoint
	tokens   map[string]bool   // whether each bootstrap token is valid, by ID; nil if unknown

	admission   string   // why a dry run could not be evaluated
	conversions []string // why custom resources cannot be read
	fullCIDRs   []string // Service CIDRs with no free address
	events      []string
	usage       etcdUsage
	missing     missingObjects
	rights      lostRights
	sharing     [][2]podAddress
	oldCAPods   []kubeapi.CAReader

	network  []podnetwork.Result
	health   health.Report
	objects  leads.Objects
	stuck    []finding.Finding // controllers, when a plan is checked
	repelled []corev1.Pod      // pods that every node repels with a taint
}

// query is one of the concurrent requests of Gather, which reports failures in the order in which it asked.
type query struct {
	what string
	err  error
}

// Gather collects diagnostics from the hosts and, if api is not nil, from an API server.
func Gather(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, api *kubeapi.Client) *Seen {
	s := &Seen{Observation: ob, now: time.Now(), hosts: map[model.HostID]host.Reply{}, podLogs: map[string]string{}}
	s.processes = map[model.HostID]*processes{}
	s.states = map[model.HostID]*hoststate.State{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	var queries []*query
	ask := func(what string, do func() error) {
		q := &query{what: what}
		queries = append(queries, q)
		wg.Go(func() { q.err = do() })
	}
	for _, id := range ob.LoggedIn() {
		processQuery := &query{what: "the processes on " + string(id)}
		queries = append(queries, processQuery)
		ask("disks and logs of "+string(id), func() error {
			at := ob.Goal.LayoutOn(id)
			script := host.Script{What: "collect diagnostics", Secret: true,
				Text: s.stateScript(id) + at.Script(service.LogsScript+faultsText+checkpointText+forceNewText+forwardText+lookText)}
			for _, v := range s.down(id) {
				script.Args = append(script.Args, at.Unit(v))
			}
			running, failed := s.queryProcesses(ctx, hosts[id], id)
			a, err := host.Inspect(ctx, hosts[id], script)
			state := hoststate.Parse(a)
			mu.Lock()
			defer mu.Unlock()
			s.hosts[id] = a
			s.states[id] = state
			s.processes[id] = running
			if err == nil {
				processQuery.err = failed
			}
			return err
		})
	}
	s.queryPackages(ctx, hosts, ask)
	if api != nil {
		s.queryAPI(ctx, hosts, api, ask)
	} else {
		wg.Go(func() { s.health = health.Query(ctx, ob, hosts, nil, nil, s.now) })
	}
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.MigrationRules = nil     // migration would write files
	s.kubeconfig, _ = rules.Load() // kubectl reports an unreadable kubeconfig
	wg.Wait()

	for _, q := range queries {
		if q.err != nil {
			s.unknown = append(s.unknown, fmt.Sprintf("%s could not be checked: %v", q.what, q.err))
		}
	}
	s.locate(ctx, hosts)
	if api == nil {
		why := "no API server could be queried"
		if keys := ob.Have.MissingKeys; keys.CA {
			why += ", and " + keys.Why.Error()
		}
		s.unknown = append(s.unknown, "nodes, pods and webhooks could not be checked: "+why)
	}
	return s
}

// queryAPI hands each query of the API server to ask, which runs them concurrently.
func (s *Seen) queryAPI(ctx context.Context, hosts map[model.HostID]host.Host, api *kubeapi.Client, ask func(string, func() error)) {
	pods := kubeapi.ListPodsOnce(ctx, api.Raw, "")
	ask("pods", func() error { return s.readPods(ctx, api, pods) })
	ask("webhooks", func() (err error) { s.webhooks, err = kubeapi.UnavailableWebhooks(ctx, api.Raw); return err })
	ask("the pod network", func() (err error) {
		s.network, err = podnetwork.Cluster{Seen: s.Observation, Hosts: hosts, API: api, Pods: pods}.Inspect(ctx)
		return err
	})
	ask("workloads", func() error { s.health = health.Query(ctx, s.Observation, hosts, api.Raw, pods, s.now); return nil })
	ask("system objects", func() error { s.objects = systemObjects(ctx, api.Raw, s.now); return nil })
	ask("taints", func() (err error) { s.repelled, err = repelledPods(ctx, api.Raw, pods); return err })
	ask("admission", func() (err error) { s.admission, err = admissionFailure(ctx, api.Raw, api.DryRunCreate); return err })
	ask("custom resources", func() (err error) { s.conversions, err = conversionFailures(ctx, api.Raw); return err })
	ask("Service CIDRs", func() (err error) {
		s.fullCIDRs, err = fullCIDRs(ctx, api.Raw, s.Goal.File.Spec.Network.ServiceCIDR)
		return err
	})
	ask("events", func() (err error) { s.events, err = recentWarnings(ctx, api.Raw, s.now); return err })
	ask("the pods' CA certificate", func() error { return s.readOldCAPods(ctx, api) })
	ask("add-ons", func() (err error) { s.missing, err = findMissingObjects(ctx, api.Raw); return err })
	ask("the rights of admin.conf", func() (err error) { s.rights, err = findLostRights(ctx, api, s.adminUser()); return err })
	ask("the pods' addresses", func() error { return s.readSharedAddresses(pods) })
	ask("tokens", func() error { return s.readTokens(ctx, api) })
}

// down returns the components that should be running on a host but are not, with dependencies first.
func (s *Seen) down(id model.HostID) (out []model.Component) {
	f := s.Facts[id]
	for v := range model.NumComponents {
		if is := f.Services[v]; s.Goal.Host(id).Services[v] != nil && is.Installed && !is.Up && (!is.Young || is.Restarts > 0) {
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b model.Component) int { return s.rank(id, a) - s.rank(id, b) })
	return out
}

// rank orders components so that each comes after those that it needs. Static pods need the kubelet.
func (s *Seen) rank(id model.HostID, v model.Component) int {
	order := []model.Component{model.Containerd, model.Etcd, model.APIServer, model.Nginx, model.Balancer, model.HAProxy, model.Keepalived}
	if is := s.Facts[id].Services; v == model.Kubelet && (is[model.Etcd].Pod || is[model.APIServer].Pod) {
		return 1
	} else if i := slices.Index(order, v); i >= 0 {
		return 2 * i
	}
	return 2*len(order) + int(v)
}

// failing returns the container of a kube-system or network plugin pod that has failed or cannot start, and the kubelet's reason.
func failing(p corev1.Pod) (container, word string) {
	if p.Namespace != "kube-system" && !kubeapi.IsNetworkPlugin(p) || p.DeletionTimestamp != nil || podnetwork.IsTestPod(p) {
		return "", ""
	}
	return kubeapi.FailedContainer(p)
}

func (s *Seen) readPods(ctx context.Context, api *kubeapi.Client, pods kubeapi.PodList) (err error) {
	s.pods, err = pods.Where(func(p corev1.Pod) bool {
		container, _ := failing(p)
		hasEnded := p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
		return !hasEnded && (container != "" || hostPort(p) != 0)
	})
	for _, p := range s.pods {
		if container, _ := failing(p); container != "" && len(s.podLogs) < mostLogs {
			soon, cancel := limits.With(ctx, limits.Brief)
			text, err := api.Raw(soon, "/api/v1/namespaces/"+p.Namespace+"/pods/"+p.Name+"/log", map[string]string{"container": container,
				"tailLines": "30"})
			cancel()
			if s.podLogs[p.Name] = ""; err == nil { // otherwise the pod is reported without its log
				s.podLogs[p.Name] = string(text)
			}
		}
	}
	return err
}

func (s *Seen) readTokens(ctx context.Context, api *kubeapi.Client) error {
	all, err := api.Tokens(ctx)
	if err != nil {
		return err
	}
	s.tokens = map[string]bool{}
	for _, t := range all {
		s.tokens[t.ID] = t.Expires == nil || t.Expires.After(s.now)
	}
	return nil
}
