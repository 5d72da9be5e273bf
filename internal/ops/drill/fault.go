package drill

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// Action is the kind of fault to inject into a service or a host.
type Action string

// The actions. The first four apply to a service, and the rest to a host.
const (
	Stop      Action = "stop"
	Kill      Action = "kill"
	Hang      Action = "hang"
	Crash     Action = "crash"
	Reboot    Action = "reboot"
	PowerOff  Action = "power-off"
	Cut       Action = "cut"
	Partition Action = "partition"
	Clock     Action = "clock"
	DiskFull  Action = "disk-full"
	DiskSlow  Action = "disk-slow"
)

var (
	onService = []Action{Stop, Kill, Hang, Crash}
	onHost    = []Action{Reboot, PowerOff, Cut, Partition, Clock, DiskFull, DiskSlow}
	happens   = map[Action]string{Stop: "is stopped", Kill: "is killed", Hang: "hangs", Crash: "is killed repeatedly",
		Reboot: "reboots", PowerOff: "loses power", Cut: "is cut off, except for SSH", Partition: "is cut off from",
		Clock: "has its clock set back two minutes", DiskFull: "cannot write, as on a full disk",
		DiskSlow: "has its disk throttled to ten writes a second"}
)

// breakable is a service that a drill can break.
type breakable struct {
	name       string
	components []model.Component // the first of these that runs on the host; empty for CoreDNS
	on         string            // the role of the default target host
}

var services = []breakable{
	{"etcd", []model.Component{model.Etcd}, leader},
	{"apiserver", []model.Component{model.APIServer}, follower},
	{"controllers", []model.Component{model.ControllerManager}, "controllers"},
	{"scheduler", []model.Component{model.Scheduler}, "scheduler"},
	{"kubelet", []model.Component{model.Kubelet}, worker},
	{"containerd", []model.Component{model.Containerd}, worker},
	{"balancer", model.Balancers, "balancer"},
	{"coredns", nil, "coredns"},
}

// Targets of a fault other than the model's components.
const (
	wholeHost = model.NumComponents + iota
	coreDNS
)

// Fault is one action on one host.
type Fault struct {
	Action Action
	Host   model.HostID
	Of     model.Component
	From   []model.HostID // for a partition, the hosts that Host is cut off from
	Pod    bool           // the service is a static pod
}

func (f Fault) String() string {
	switch {
	case f.Of == wholeHost:
		return strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Host, happens[f.Action], model.Join(f.From, ", ")))
	case f.Of == coreDNS:
		return fmt.Sprintf("CoreDNS on %s %s", f.Host, happens[f.Action])
	case f.holdsKubelet():
		return fmt.Sprintf("%s on %s is stopped, along with the kubelet that would restart it", f.Of, f.Host)
	}
	return fmt.Sprintf("%s on %s %s", f.Of, f.Host, happens[f.Action])
}

func (f Fault) holdsKubelet() bool { return f.Pod && f.Action == Stop }

// takesHost reports whether the host becomes unavailable to other hosts. For a partition, it assumes the worst case.
func (f Fault) takesHost() bool { return f.Of == wholeHost && f.Action != Clock }

// endsSSH reports whether the host is unreachable by SSH during the fault.
func (f Fault) endsSSH() bool { return f.Action == Reboot || f.Action == PowerOff }

// takes reports whether a component on the host stops serving.
func (f Fault) takes(v model.Component) bool { return f.Of == v || f.takesHost() }

// silent reports whether clients get no error and have to time out.
func (f Fault) silent() bool { return f.Action == Hang || f.Action == DiskSlow || f.takesHost() }

// lasts reports whether the fault persists until it is undone.
func (f Fault) lasts() bool { return f.Action != Kill && f.Action != Reboot }

// Interim applies the fault to the model, like a step's Interim.
func (f Fault) Interim(c *model.Cluster) {
	c.Edit(f.Host, func(h *model.Host) {
		if f.takesHost() {
			h.Reached = model.Unknown[bool]("a drill")
		} else if f.Of < model.NumComponents {
			h.Components[f.Of].Running = model.Is("")
		}
	})
}

// NameError is returned for a name that is not a valid drill on any cluster.
type NameError struct{ Name string }

func (e NameError) Error() string {
	return fmt.Sprintf("there is no drill %q; next: quorate drill list", e.Name)
}

// Triple is the name of the drill in which a load balancer, a control plane node and a worker fail at once.
const Triple = "triple"

// Names lists the available drills. Each can target any host, and drills can be combined with +.
func Names() (names []string) {
	for _, s := range services {
		for _, a := range onService {
			names = append(names, string(a)+"-"+s.name)
		}
	}
	for _, a := range []Action{Cut, Reboot, PowerOff} {
		for _, role := range []string{follower, leader, worker, vip} {
			names = append(names, string(a)+"@"+role)
		}
	}
	return append(names, string(Partition), string(Clock), string(DiskFull), string(DiskSlow), Triple)
}

// Resolve returns the faults that a drill name stands for in the cluster's current state.
func (setup *Setup) Resolve(name string) (faults []Fault, err error) {
	if name == Triple {
		name = setup.triple()
	}
	for part := range strings.SplitSeq(name, "+") {
		f, err := setup.resolve(strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}
		for _, o := range faults {
			if o.Host == f.Host && (o.Of == f.Of || o.endsSSH() || f.endsSSH()) {
				return nil, fmt.Errorf("these faults cannot be combined: %s; %s", o, f)
			}
		}
		faults = append(faults, f)
	}
	return faults, nil
}

// triple picks the worst three hosts, or two if the load balancer runs on a control plane node.
func (setup *Setup) triple() string {
	how := string(Cut) + "@"
	if setup.Goal.File.Spec.Drills.Power != nil {
		how = string(PowerOff) + "@"
	}
	roles := []string{leader, worker}
	if holder := setup.holder(); setup.Have.Hosts[holder].Roles.Has(model.ControlPlane) {
		roles[0] = vip
	} else if holder != "" {
		roles = append(roles, vip)
	}
	return how + strings.Join(roles, "+"+how)
}

// resolve parses ACTION[-SERVICE][@HOST[/OTHER,…]].
func (setup *Setup) resolve(name string) (f Fault, err error) {
	what, where, _ := strings.Cut(name, "@")
	where, from, parted := strings.Cut(where, "/")
	action, of, _ := strings.Cut(what, "-")
	s := breakable{on: follower}
	switch i := slices.IndexFunc(services, func(s breakable) bool { return s.name == of }); {
	case parted && Action(what) != Partition:
		return f, NameError{name}
	case slices.Contains(onHost, Action(what)):
		f = Fault{Action: Action(what), Of: wholeHost}
		if f.Action == DiskFull || f.Action == DiskSlow {
			s.components = []model.Component{model.Etcd}
		}
	case i >= 0 && slices.Contains(onService, Action(action)):
		f, s = Fault{Action: Action(action), Of: coreDNS}, services[i]
	default:
		return f, NameError{name}
	}
	if f.Host, err = setup.hostOf(where, s.on); err != nil {
		return f, err
	}
	if h := setup.Have.At(f.Host); len(s.components) > 0 {
		i := slices.IndexFunc(s.components, h.Runs)
		if i < 0 {
			return f, fmt.Errorf("%s was not found running on %s", cmp.Or(s.name, "etcd"), f.Host)
		}
		f.Of, f.Pod = s.components[i], h.Components[s.components[i]].Pod
	}
	if f.Action == Partition {
		for other := range strings.SplitSeq(from, ",") {
			id, err := setup.hostOf(other, leader)
			if err != nil || id == f.Host {
				return f, cmp.Or(err, fmt.Errorf("%s cannot be cut off from itself", id))
			}
			f.From = append(f.From, id)
		}
	}
	return f, setup.possible(f)
}

// possible returns an error if a fault cannot be injected or undone.
func (setup *Setup) possible(f Fault) error {
	is, queried := setup.HostInfos[f.Host]
	switch {
	case !queried:
		return fmt.Errorf("%s was not queried: quorate does not log in to it, or could not", f.Host)
	case f.Action == PowerOff && setup.Goal.File.Spec.Drills.Power == nil:
		return errors.New("the file has no power commands under spec.drills.power")
	case f.Action != PowerOff && setup.Facts[f.Host].OldHost():
		return fmt.Errorf("%s has systemd %d, which cannot undo a fault by itself; choose another host", f.Host,
			setup.Facts[f.Host].Systemd)
	case f.Action == Clock && is.Container:
		return fmt.Errorf("%s is a container, which shares its host machine's clock", f.Host)
	case f.Action == DiskSlow && (is.Container || setup.Facts[f.Host].CgroupV1):
		return fmt.Errorf("%s cannot throttle one service's disk: that requires a machine with cgroup v2", f.Host)
	case (f.Action == Cut || f.Action == Partition) && !is.NFT:
		return fmt.Errorf("%s has no nft; install nftables there", f.Host)
	case f.Of == coreDNS && len(setup.DNS[f.Host]) == 0:
		return fmt.Errorf("no CoreDNS pod was found on %s", f.Host)
	}
	for v := range model.NumComponents { // the kubelet or Docker usually starts containerd as a dependency
		if unit := setup.Facts[f.Host].Services[v]; f.endsSSH() && unit.Up && unit.Boot == "disabled" && v != model.Containerd {
			return fmt.Errorf("%s on %s is not enabled, so it may not start after a boot; run systemctl enable %s there", v, f.Host,
				setup.Goal.LayoutOn(f.Host).Service(v))
		}
	}
	return nil
}
