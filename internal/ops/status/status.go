package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

// Status is the state of one cluster. Problems are what is down, is at risk or could not be
// queried; with none of them it is Healthy.
type Status struct {
	Cluster    string    `json:"cluster"`
	Endpoint   string    `json:"endpoint"`
	Kubernetes string    `json:"kubernetes"` // matches the file
	At         time.Time `json:"at"`
	Healthy    bool      `json:"healthy"`
	Problems   []string  `json:"problems"`
	Unknown    []string  `json:"unknown"` // those of the problems that say what could not be asked: it may be well
	AtRisk     []string  `json:"atRisk"`  // those of the problems where nothing is down yet: an expiry date is near, or backups fail
	Notes      []string  `json:"notes"`   // what will matter, though nothing is down

	Quorum    bool           `json:"quorum"`
	Voters    int            `json:"voters"`
	Serving   []model.HostID `json:"serving"` // API servers that answer
	Stranded  []model.HostID `json:"stranded"`
	Tolerance string         `json:"tolerance"` // what the loss of one host would do
	Balancer  Balancer       `json:"loadBalancer"`
	Pods      []PodFailover  `json:"podFailover,omitempty"` // of each node, if there are several API servers
	Fatal     []model.HostID `json:"fatal"`                 // whose loss alone would stop something
	Changes   *int           `json:"changes"`               // steps to the file; null: not known
	ChangeWhy string         `json:"changeWhy,omitempty"`

	Hosts      []Host      `json:"hosts"`
	Etcd       Etcd        `json:"etcd"`
	APIServers []APIServer `json:"apiServers"`
	LocalLBs   []LocalLB   `json:"frontDoors"`
	// LoadBalancers are those on hosts of their own.
	LoadBalancers []LoadBalancer `json:"loadBalancers"`
	// VIP is the one that they share; "": they share none.
	VIP          string            `json:"virtualAddress,omitempty"`
	Nodes        []Node            `json:"nodes"`
	Certificates []Certificate     `json:"certificates"`
	Versions     []Version         `json:"versions"` // of what runs, beside the file's
	Keep         []Kept            `json:"keep"`
	Drills       []kubeapi.Verdict `json:"drills,omitempty"`
	// OtherCertificates are those that apply does not renew: CAs, the kubelets' own, and those in users' kubeconfigs.
	OtherCertificates []OtherCertificate `json:"otherCertificates"`

	blind bool // no host of the file could be asked
}

// Host is one machine.
type Host struct {
	Name    model.HostID    `json:"name"`
	Roles   []string        `json:"roles"`
	Address string          `json:"address,omitempty"`
	Reached bool            `json:"reached"`
	Why     string          `json:"why,omitempty"` // why it was not reached, or blocked
	OS      string          `json:"os,omitempty"`
	Kernel  string          `json:"kernel,omitempty"`
	Offset  seconds.Seconds `json:"clockOffsetSeconds"`
	Units   []Unit          `json:"units"`
	Changes *int            `json:"changes"` // null: not known
}

// Unit is a service that the file wants on a host.
type Unit struct {
	Name     string `json:"name"`
	Up       bool   `json:"up"`
	State    string `json:"state"` // by systemd
	Restarts int    `json:"restarts"`
}

// APIServer is one API server.
type APIServer struct {
	Host  model.HostID   `json:"host"`
	Asked bool           `json:"asked"`
	Ready bool           `json:"ready"`
	Asks  []model.HostID `json:"etcd"` // whose etcd it uses
	Why   string         `json:"why,omitempty"`
}

// LocalLB is the balancer of one host.
type LocalLB struct {
	Host     model.HostID   `json:"host"`
	Asked    bool           `json:"asked"`
	Up       bool           `json:"up"`
	Backends []model.HostID `json:"backends"`
}

// LoadBalancer is one of the hosts that balance for the others.
type LoadBalancer struct {
	Host     model.HostID   `json:"host"`
	Asked    bool           `json:"asked"`
	Up       bool           `json:"up"`
	Holds    bool           `json:"holdsVirtualAddress"`
	Backends []model.HostID `json:"backends"`
	Out      []string       `json:"outOfRotation"` // servers that it does not lead to now
}

// Node is a host as the API knows it.
type Node struct {
	Name    model.HostID `json:"name"`
	Known   bool         `json:"registered"`
	Asked   bool         `json:"asked"` // an API server told of it
	Ready   bool         `json:"ready"`
	Version string       `json:"version,omitempty"`
	PodCIDR string       `json:"podCIDR,omitempty"`
	Why     string       `json:"why,omitempty"`
}

// Certificate is one certificate on one host.
type Certificate struct {
	Host     model.HostID `json:"host"`
	Name     string       `json:"name"`
	NotAfter time.Time    `json:"notAfter,omitzero"`
	Days     int          `json:"daysLeft"`
	Due      bool         `json:"due"` // time to renew
	Problem  string       `json:"problem,omitempty"`
}

// Of makes the status of an observation. p is the plan to the file; nil when
// none could be made, with the reason.
func Of(ob *observe.Observation, p *plan.Plan, noPlan string, now time.Time) Status {
	file := ob.Goal.File
	s := Status{Cluster: file.Metadata.Name, Endpoint: file.Endpoint(), Kubernetes: file.Spec.Kubernetes.Version,
		At:       now.UTC().Truncate(time.Second),
		Problems: []string{}, Unknown: []string{}, AtRisk: []string{}, Notes: []string{}, ChangeWhy: noPlan}
	s.unasked(ob)
	s.health(ob.Have)
	s.balancer(ob)
	s.former(ob)
	s.hosts(ob, changes(p))
	s.etcd(ob)
	s.api(ob)
	s.podFailover(ob)
	s.clients(ob)
	s.certs(ob, now)
	s.versions(ob)
	s.keep(ob)
	s.risks(ob, now)
	for key := range model.NumKeys {
		if ob.Have.Generations[key].Phase() != model.OneKey {
			s.note("the rotation of the %[1]s is not finished, and the old key is still accepted; run quorate rotate %[1]s", key)
		}
	}
	if p != nil {
		n := 0
		for _, c := range changes(p) {
			n += c
		}
		s.Changes = &n
	}
	if ob.Have.Conflict != "" {
		s.problem("%s", ob.Have.Conflict)
	}
	s.Healthy = len(s.Problems) == 0
	return s
}

func (s *Status) problem(format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
}

// unsure is a problem of which only that is known that nobody could be asked.
func (s *Status) unsure(format string, args ...any) {
	s.problem(format, args...)
	s.Unknown = append(s.Unknown, s.Problems[len(s.Problems)-1])
}

func (s *Status) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// changes counts a plan's steps by host, those that wait included.
func changes(p *plan.Plan) map[model.HostID]int {
	out := map[model.HostID]int{}
	if p == nil {
		return out
	}
	for _, st := range p.Stages {
		for _, step := range st.Steps {
			out[step.About().Host]++
		}
	}
	for _, r := range slices.Concat(p.Blocked, p.Deferred) {
		out[r.Step.Host]++
	}
	return out
}

// health is what works, and what one loss would do.
func (s *Status) health(c model.Cluster) {
	h := c.Health()
	none := []model.HostID{} // in JSON a list is never null
	s.Quorum, s.Serving, s.Stranded, s.Fatal = h.Etcd, append(none, c.Serving()...), append(none, h.Stranded...), append(none, h.Fatal...)
	for _, id := range c.Critical() {
		if m := c.Hosts[id].Etcd.Member.Or(model.NoMember); m == model.Voter || m == model.Unstarted {
			s.Voters++
		}
	}
	if c.CAsCreated.Is(false) && c.ControlPlaneLost() == nil {
		s.problem("no cluster on these hosts yet: run quorate apply")
		s.Tolerance = "nothing is running yet"
		return
	}
	if err := c.ControlPlaneLost(); err != nil {
		s.problem("%v", err)
	}
	for _, cause := range c.Partitions() {
		s.problem("%s: %s", cause.Host, cause)
	}
	s.Tolerance = tolerance(c, h)
	s.fixedClients(c, h)
	if s.blind {
		return
	}
	quorum, api := c.SeenQuorum(), c.SeenAPI()
	switch {
	case !quorum.Known():
		s.unsure("it is not known whether etcd has quorum: %s", quorum.Why())
	case !h.Etcd:
		s.problem("etcd has no quorum: nothing can be written")
	}
	if api.Is(false) {
		s.problem("no API server responds")
	}
	for _, id := range h.Stranded {
		if c.SeenStranded(id) {
			s.problem("%s cannot reach any API server", id)
		}
	}
	s.only(c)
}

// only says what the only control plane's loss would mean.
func (s *Status) only(c model.Cluster) {
	masters := lists.Where(c.Critical(), func(id model.HostID) bool { return c.Hosts[id].Roles.Has(model.ControlPlane) })
	if len(masters) != 1 {
		return
	}
	lost := "so is the cluster, except for what quorate etcd snapshot has saved"
	if !c.Hosts[masters[0]].Roles.Has(model.EtcdHost) {
		lost = "so are the cluster's CA keys"
	}
	s.note("%s is the only control plane node. While it is down, running pods keep running, but nothing can be changed, failed pods are not "+
		"replaced, and Service endpoints are not updated; if its disk is lost, %s. Three control plane nodes tolerate the loss of one: "+
		"add two to the file (docs/high-availability.md)", masters[0], lost)
}

// tolerance is the answer to: and if one host were lost now?
func tolerance(c model.Cluster, h model.Health) string {
	switch {
	case !h.Etcd && !h.API && !c.SeenQuorum().Known():
		return "it is not known whether the control plane works"
	case !h.Etcd && !h.API:
		return "the control plane is down"
	case len(h.Fatal) == 0:
		return "tolerates the loss of any one host"
	}
	var by lists.Groups[string, string]
	for _, id := range h.Fatal {
		by.Add(loss(c, h, id), string(id))
	}
	var says []string
	for what, hosts := range by.All() {
		says = append(says, "losing "+either(hosts)+" "+what)
	}
	if away := c.NotQueried(); len(away) > 0 {
		says = append(says, list(away)+", which could not be queried, counts as down here")
	}
	return strings.Join(says, "; ")
}

func loss(c model.Cluster, h model.Health, id model.HostID) string {
	if h.Etcd && !c.Quorum(id) {
		return "stops etcd"
	}
	after := c.Clone()
	after.Edit(id, func(h *model.Host) { h.Reached = model.Unknown[bool]("lost") })
	end := after.Health()
	if h.API && !end.API {
		return "leaves no API server"
	}
	return "cuts off " + model.Join(lists.Without(end.Stranded, append([]model.HostID{id}, h.Stranded...)), ", ")
}

func either(s []string) string {
	if len(s) == 1 {
		return s[0]
	}
	return strings.Join(s[:len(s)-1], ", ") + " or " + s[len(s)-1]
}
