package address

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/lists"
)

// A host whose address has changed moves in three parts. BeginMove records the previous address and stops the control plane components.
// The ordinary steps then issue certificates and start everything with the new address, and UpdatePeer changes etcd's member list.
// FinishMove restarts what reads the node's address only at startup, and removes the record. If the host still has its previous
// address, the record stays as finished, and FinishMove runs again once that address is gone.

// moving are the components that BeginMove stops. Otherwise new certificates could revive them with the previous address, and restarting
// them later would be an outage that the plan did not show.
var moving = []model.Component{model.ControllerManager, model.Scheduler, model.APIServer, model.Etcd}

// BeginMove starts to move a host to its new address.
type BeginMove struct {
	precond.Host
	move  model.Move
	stops bool  // the host has control plane components
	early error // why it is not its turn yet
}

func (s BeginMove) About() plan.About {
	about := plan.About{Kind: "begin-move", Host: s.ID, Title: fmt.Sprintf("begin moving from %s to %s", s.move.From, s.Want.Address)}
	if s.stops {
		about.Why = "its control plane components stop until they have the new address"
	}
	if s.stops && !s.move.Gone {
		about.Exclusive = "restart of the control plane"
	}
	return about
}

func (s BeginMove) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	for v := range model.NumComponents {
		if precond.Changes(&h, s.Want, v) {
			return precond.Operator("its address and its versions cannot change together: apply the new address with the running versions first")
		}
	}
	switch certified := model.Same(h.Certs, s.Want.Certs); {
	case !s.stops:
		return nil
	case !certified && s.move.Gone:
		return precond.CanIssue(s.Host, c)
	case s.move.Gone:
		return nil
	case !certified:
		return errors.New("its certificates have not been issued yet")
	case !c.SeenQuorum().Known():
		return precond.NoQuorum(c, "")
	}
	return cmp.Or(s.early, precond.MovesCertified(c))
}

func (s BeginMove) Effect(c *model.Cluster) {
	s.Interim(c)
	c.Edit(s.ID, func(h *model.Host) {
		if h.Move.Pending() {
			h.StaleAddresses, h.SearchFailed = false, ""
		}
		h.Move.Begun, h.Move.Followers = h.Move.Active(), model.Followers{}
	})
}

func (s BeginMove) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if !s.stops || !h.Move.Pending() {
			return
		}
		for _, v := range moving {
			run.End(h, v)
		}
		h.Etcd.Healthy, h.Ready, h.ServesName, h.EtcdVia = model.Is(false), model.Is(false), model.Is(false), model.Is(model.Route{})
	})
}

// Do implements Action. The record comes first, because the files that show the previous address are about to change.
func (s BeginMove) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	own, text := e.Goal.Layout.Own, "to "+s.Want.Address+"\n"
	for _, old := range s.move.From.List() {
		text += "from " + old + "\n"
	}
	files := []host.File{{Path: own.Move, Content: []byte(text), Mode: 0o644}}
	if e.Have.Hosts[s.ID].Etcd.Bootstrapped.Is(true) { // a static pod's manifest may be the only proof so far
		files = append(files, host.File{Path: own.Bootstrapped, Mode: 0o644})
	}
	if _, err := e.Host.WriteFiles(ctx, files); err != nil {
		return err
	}
	if s.stops {
		if err := s.stop(ctx, e); err != nil {
			return err
		}
	}
	if err := s.rewrite(ctx, e, h); err != nil {
		return err
	}
	_, err = remote.Sh(ctx, e, "record the move", `echo "begun $2" >>"$1"; sync "$1"`, own.Move, s.Want.Address)
	return err
}

//go:embed move.sh
var moveScript string

// stop stops the control plane components. Those that clients can still reach get to finish their requests.
func (s BeginMove) stop(ctx context.Context, e remote.Env) error {
	have := e.Have.Hosts[s.ID]
	gently := func(v model.Component) error {
		if s.move.Gone || !have.Runs(v) || have.Components[v].Pod && !have.Runs(model.Kubelet) {
			return nil
		}
		script := moveScript + `stop_gently "$1"`
		if v == model.APIServer && e.Goal.Layout.Origins.Adopted() { // it gives load balancers no notice
			if err := remote.GatePod(ctx, e); err != nil {
				return err
			}
			script = remote.LingerScript + "\n" + script
		}
		_, err := remote.ShDetached(ctx, e, "stop "+v.String(), "move", service.Script(e.Goal.Layout, script), e.Goal.Layout.Unit(v))
		return remote.WithStderr(err)
	}
	if err := gently(model.APIServer); err != nil {
		return err
	}
	defer remote.DrainVoter(ctx, e, s.ID)()
	if err := gently(model.Etcd); err != nil {
		return err
	}
	if err := remote.StopServices(ctx, e, moving); err != nil {
		return err
	}
	// A reboot would start them with the previous address. The step that starts a unit enables it again.
	units := lists.Where(moving, func(v model.Component) bool {
		svc := e.Goal.Host(s.ID).Services[v]
		return svc != nil && svc.Unit != "" && !svc.IsPod() && have.Components[v].Disk.Not("")
	})
	_, err := remote.Sh(ctx, e, "disable its control plane components", `[ $# = 0 ] || systemctl disable -q --no-reload "$@"`,
		lists.Map(units, e.Goal.Layout.Service)...)
	return remote.WithStderr(err)
}

// FinishMove restarts kube-proxy and the network plugin on a host that has moved, and removes the record of the move.
type FinishMove struct {
	precond.Host
	move  model.Move
	early error // why it must wait
}

func (s FinishMove) About() plan.About {
	about := plan.About{Kind: "finish-move", Host: s.ID, Title: "finish moving"}
	if s.Want.Roles.Node() {
		about.Why = "kube-proxy and node-critical DaemonSet pods on the host network restart"
	}
	return about
}

func (s FinishMove) Need(c model.Cluster) error {
	if err := cmp.Or(s.Reach(c), s.early); err != nil {
		return err
	}
	if s.Want.Roles.Node() && len(c.Serving()) == 0 {
		return precond.NoAPI(c, " yet")
	}
	return nil
}

func (s FinishMove) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if h.Move.Active() && s.Want.InterimCerts {
			h.Certs = model.Invalid(h.Certs.Or(model.Installed{}).Digest).Because("they still have the previous address")
		}
		if h.Move = (model.Move{}); run.RestartsProxy(h, s.Want) {
			h.Components[model.KubeProxy] = s.Want.Components[model.KubeProxy]
		}
	})
}

// Interim implements plan.Step. kube-proxy's rules stay in the kernel.
func (s FinishMove) Interim(*model.Cluster) {}

func (s FinishMove) Do(ctx context.Context, e remote.Env) error {
	if s.Want.Roles.Node() {
		if err := s.restartNetwork(ctx, e); err != nil {
			return err
		}
	}
	end := "forget_move"
	if !s.move.Gone {
		end = "finish_move"
	}
	_, err := remote.Sh(ctx, e, "record the end of the move", e.Goal.Layout.Script(moveScript+end))
	return err
}

// restartNetwork waits until the Node has its new address, because kube-proxy and network plugins read it from there.
func (s FinishMove) restartNetwork(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	node, err := c.Node(ctx, string(s.ID))
	if err != nil {
		return err
	}
	if s.move.From.Has(node.Address) && !s.move.NoNodeIP {
		return remote.NotYet("its Node still has the address %s, which its kubelet reports (see --node-ip)", node.Address)
	}
	if run.RestartsProxy(e.Have.At(s.ID), s.Want) {
		if _, err := remote.Sh(ctx, e, "restart kube-proxy", `systemctl restart "$1"`, e.Goal.Layout.Service(model.KubeProxy)); err != nil {
			return err
		}
	}
	return c.RestartNetworkPods(ctx, string(s.ID))
}
