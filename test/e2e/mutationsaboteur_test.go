//go:build lab

package e2e

import (
	_ "embed"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/lists"
)

//go:embed testdata/mutation/restart.sh
var restartComponentsScript string

// The kinds of things that are mutated.
const (
	mutatesFile   = "file"
	mutatesFlag   = "flag"
	mutatesUnit   = "unit"
	mutatesBinary = "binary"
	mutatesPort   = "port"
	mutatesMount  = "mount"
	mutatesObject = "object"
)

// mutationKinds repeats each kind according to its share of the draws.
var mutationKinds = slices.Concat(
	slices.Repeat([]string{mutatesFile}, 6),
	slices.Repeat([]string{mutatesFlag}, 4),
	slices.Repeat([]string{mutatesUnit, mutatesBinary, mutatesObject}, 3),
	slices.Repeat([]string{mutatesPort, mutatesMount}, 2),
)

// mutation is one change, and the way back.
type mutation struct {
	Kind   string   `json:"kind"`
	Host   string   `json:"host"` // the control plane node, for an object
	Target string   `json:"target"`
	Change string   `json:"change"`
	Names  []string `json:"names"` // any of these in a report names the damaged thing

	users        []hostComponent // restarted on Host
	podSelector  string          // of the pods in kube-system that are restarted
	whileStopped bool            // the users stop before the change
	apply, undo  func(*testing.T)
}

func (m mutation) String() string { return m.Host + ": " + m.Kind + " " + m.Target + ": " + m.Change }

// hostComponent is a systemd unit or a static pod.
type hostComponent struct {
	name      string
	staticPod bool
}

var kubeletComponent = hostComponent{name: "kubelet"}

// saboteur draws mutations from what a cluster has. It lists that once, so a mutation depends on its seed and not on earlier rounds.
type saboteur struct {
	c          *cluster
	api        *apiClient
	components map[string][]hostComponent
	files      []*hostFile
	ports      []hostPort
	objects    []systemObject
}

func newSaboteur(t *testing.T, c *cluster, api *apiClient) *saboteur {
	s := &saboteur{c: c, api: api, components: map[string][]hostComponent{}}
	for _, host := range c.of("") {
		s.listFiles(t, host)
		s.listPorts(t, host)
	}
	s.listObjects(t)

	t.Logf("there are %d files and directories, %d ports and %d objects to mutate", len(s.files), len(s.ports), len(s.objects))
	return s
}

func drawOne[T any](random *rand.Rand, all []T) T { return all[random.IntN(len(all))] }

func (s *saboteur) draw(seed uint64) mutation {
	random := rand.New(rand.NewPCG(seed, 0))
	kind := drawOne(random, mutationKinds)
	for {
		if m, ok := s.drawOfKind(random, kind); ok {
			return m
		}
	}
}

// drawOfKind returns false if the change that it has drawn does not apply to the thing.
func (s *saboteur) drawOfKind(random *rand.Rand, kind string) (mutation, bool) {
	switch kind {
	case mutatesFlag:
		return s.drawFlag(random)
	case mutatesPort:
		return s.drawPort(random), true
	case mutatesMount:
		return s.drawMount(random), true
	case mutatesObject:
		return s.drawObject(random)
	default:
		return s.drawFile(random, kind)
	}
}

// damage makes the change, and restarts what uses the thing.
func (s *saboteur) damage(t *testing.T, m mutation) {
	if m.whileStopped {
		s.control(t, m.Host, "stop", m.users)
		m.apply(t)
	} else {
		m.apply(t)
		s.control(t, m.Host, "stop", m.users)
	}

	s.control(t, m.Host, "start", m.users)
	s.replacePods(t, m.podSelector)
}

// repair undoes the change. It also restarts the host's kubelet, which ends the back-off of containers and any disk pressure.
func (s *saboteur) repair(t *testing.T, m mutation) {
	users := slices.Clone(m.users)
	if len(users) > 0 && slices.Contains(s.components[m.Host], kubeletComponent) {
		users = lists.Add(users, kubeletComponent)
	}

	s.control(t, m.Host, "stop", users)
	m.undo(t)
	s.control(t, m.Host, "start", users)
	s.replacePods(t, m.podSelector)
}

func (s *saboteur) restartHost(t *testing.T, host string) {
	s.control(t, host, "stop", s.components[host])
	s.control(t, host, "start", s.components[host])
}

// restartCluster also ends all containers.
func (s *saboteur) restartCluster(t *testing.T) {
	for _, host := range s.c.of("") {
		for _, verb := range []string{"stop", "kill", "start"} {
			s.control(t, host, verb, s.components[host])
		}
	}

	// These keep a port that the API server has once had. It creates them again.
	s.api.mustSend(t, http.MethodDelete, "/api/v1/namespaces/default/endpoints/kubernetes", "")
	for _, selector := range lists.Set(lists.Map(s.objects, func(o systemObject) string { return o.podSelector })) {
		s.replacePods(t, selector)
	}
}

func (s *saboteur) restartsControlPlane(m mutation) bool {
	return len(m.users) > 0 && slices.Contains(s.c.controlPlanes(), m.Host)
}

// control stops or starts components. The kubelet goes with its runtime and its static pods.
func (s *saboteur) control(t *testing.T, host, verb string, users []hostComponent) {
	if len(users) == 0 {
		return
	}

	// While an API server hangs without etcd, a restarted kubelet takes two minutes to start etcd's pod, whether that is damaged or not.
	if slices.Contains(users, hostComponent{name: "etcd", staticPod: true}) {
		users = lists.Add(slices.Clone(users), hostComponent{name: "kube-apiserver", staticPod: true})
	}

	involvesKubelet := slices.ContainsFunc(users, func(u hostComponent) bool { return u.staticPod || u.name == "containerd" })
	if involvesKubelet {
		users = lists.Add([]hostComponent{kubeletComponent}, users...)
	}
	s.runRestartScript(t, host, verb, users)
}

// keepsFailing reports whether a restarted component has exited repeatedly, so that there is no point in waiting for it.
func (s *saboteur) keepsFailing(t *testing.T, m mutation) bool {
	watched := m.users
	if len(watched) > 1 { // these two also exit while the API server starts
		watched = lists.Where(watched, func(u hostComponent) bool { return u.name != "kube-controller-manager" && u.name != "kube-scheduler" })
	}
	return len(watched) > 0 && s.runRestartScript(t, m.Host, "failing", watched) != ""
}

func (s *saboteur) runRestartScript(t *testing.T, host, verb string, users []hostComponent) string {
	var unitNames, podNames []string
	for _, u := range users {
		if u.staticPod {
			podNames = append(podNames, u.name)
		} else {
			unitNames = append(unitNames, u.name)
		}
	}
	return s.c.on(t, host, restartComponentsScript, verb, strings.Join(unitNames, " "), strings.Join(podNames, " "))
}
