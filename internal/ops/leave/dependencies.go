package leave

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	replaceNode = "join a replacement with kubeadm if you need one, then remove this host from the cluster file and run `quorate apply`"
	finishFirst = "finish it with `quorate apply`"
)

func (p *Plan) block(on, problem, fix string) {
	p.Blocked.Add(finding.Finding{Host: on, Level: finding.Error, Problem: problem, Fix: fix})
}

// checkCluster requires that all of the cluster was observed.
func (p *Plan) checkCluster(ob *observe.Observation) {
	for _, h := range ob.Goal.File.SSHHosts() {
		switch f := ob.Facts[model.HostID(h.Name)]; {
		case f.Err != nil:
			p.block(h.Name, "could not be queried: "+host.Reason(f.Err, h.Name), "restore access to it")
		case f.Marker != "" && f.Marker != ob.Goal.Want.Name:
			p.block(h.Name, fmt.Sprintf("it belongs to the cluster %q", f.Marker), "use that cluster's file")
		}
	}
	if ob.Have.Conflict != "" {
		p.block("", ob.Have.Conflict, "")
	}
	if ob.API.Err != nil && len(p.Blocked) == 0 {
		p.block("", "the API could not be queried: "+ob.API.Err.Error(), "run `quorate doctor`")
	}
	for _, d := range ob.API.Departed {
		if len(ob.API.Applied) > 0 {
			p.block(d.Name, "the cluster still tracks this host, which is not in this file",
				"use the current cluster file; or, if the host is to be removed, run `quorate apply`")
		}
	}
}

// review adds the refusals of the checks that all operations share. Leaving is one stage that disturbs nothing.
func (p *Plan) review(ctx context.Context, op apply.Operation, ob *observe.Observation) {
	for _, refused := range op.Review(ctx, apply.Leaving, ob, plan.AtOnce(ob.Have)).Plan().Blocked {
		if u, ok := errors.AsType[observe.Unfinished](refused.Err); ok {
			p.block(string(u.Host), u.What, u.Fix)
		} else {
			p.block(string(refused.Step.Host), refused.Err.Error(), "")
		}
	}
}

// addHost interprets the output of survey.sh.
func (p *Plan) addHost(file *spec.Cluster, name, survey string) {
	var units []string
	for line := range strings.SplitSeq(survey, "\n") {
		switch kind, what, _ := strings.Cut(line, " "); kind {
		case "remove":
			p.Remove = append(p.Remove, Item{name, what})
		case "keep":
			p.Keep = append(p.Keep, Item{name, what})
		case "unit":
			units = append(units, what)
		case "names":
			p.block(name, "quorate restores the cluster's entries in "+goal.HostsPath+" when cloud-init rewrites it",
				"add those entries to DNS or to cloud-init's hosts template, then run `rm "+what+"`")
		case "unfinished":
			p.block(name, what+" shows that a recovery or another change is not finished", finishFirst)
		case "reference":
			p.block(name, what+" refers to quorate's files",
				fmt.Sprintf("copy what it uses out of %s, %s and %s, and update the paths in it", p.layout.Own.BinDir, p.layout.Own.Store,
					p.layout.Own.Config))
		case "link":
			p.block(name, what+" is a link to one of quorate's binaries",
				fmt.Sprintf("replace it with a copy: `cp -L %[1]s %[1]s.new && mv -f %[1]s.new %[1]s`", host.Quote(what)))
		}
	}
	if len(units) > 0 {
		p.blockOnUnits(file, name, units)
	}
}

// blockOnUnits explains how to replace quorate's services on a host that is not one of its nodes: an etcd member, or load balancers.
func (p *Plan) blockOnUnits(file *spec.Cluster, name string, units []string) {
	if slices.Contains(units, p.layout.UnitPath(model.Etcd)) {
		p.block(name, "quorate set up this etcd member",
			"add a member of your own, then remove this host from the cluster file and run `quorate apply`")
		return
	}
	names, served := lists.Map(units, path.Base), "the endpoint "+file.Spec.ControlPlaneEndpoint
	if vip := file.Spec.VIPAddress(); vip != "" {
		served += " and the virtual IP " + vip
	}
	p.block(name, fmt.Sprintf("quorate's load balancer (%s) serves %s", strings.Join(names, ", "), served),
		fmt.Sprintf("serve %s with a load balancer of your own, update the endpoint's entry in %s, and restart the kubelet and the pods on "+
			"the host network that use it, such as kube-proxy; then, one host at a time, run `systemctl disable --now %s` and `rm %s`",
			served, goal.HostsPath, strings.Join(names, " "), strings.Join(units, " ")))
}
