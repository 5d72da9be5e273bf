package preflight

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/addon"
)

const onPort8081 = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: net}
spec: {template: {spec: {hostNetwork: true, containers: [{ports: [{containerPort: 8081}, {containerPort: 10250, protocol: UDP}]}]}}}
`

func TestPluginFindings(t *testing.T) {
	type facts = map[string]string
	for _, c := range []struct {
		cni, mode, manifest string
		facts               facts
		running             bool     // the worker joins a running cluster
		want                []string // empty if no finding is expected
	}{
		{cni: "flannel@v0.28.4", mode: "nftables", facts: facts{"networkmanager": "active"}},
		{cni: "flannel@v0.28.4", facts: facts{"active": "ufw"}, want: []string{"ufw allow from 10.0.0.1 to any port 8472 proto udp"}},
		{cni: "flannel@v0.28.4", facts: facts{"active": "firewalld"}, want: []string{"address=10.0.0.1 port port=8472 protocol=udp accept"}},
		{cni: "calico@v3.32.1", facts: facts{"active": "ufw"}, want: []string{"10.0.0.1 to any port 179 proto tcp", "allow from 10.0.0.1;"}},
		{cni: "calico@v3.32.1", facts: facts{"active": "firewalld"}, want: []string{"port=179", "protocol value=4 ", "not support firewalld"}},
		{cni: "none", facts: facts{"active": "ufw"}, want: []string{"allow your network plugin's traffic"}},
		{cni: "calico@v3.32.1", facts: facts{"networkmanager": "active"}, want: []string{"warns cni NetworkManager is active"}},
		{cni: "calico@v3.32.1", facts: facts{"networkmanager": "active\nunmanaged-devices=interface-name:cali*"}},
		{cni: "calico@v3.32.0", mode: "nftables", want: []string{"blocks cni Calico 3.32.0", "proxyMode: iptables"}},
		{cni: "calico@3.9.0", mode: "nftables", running: true, want: []string{"warns cni Calico 3.9.0"}},
		{cni: "calico@v3.31.3", mode: "iptables"},
		{cni: "calico@v3.32.1", mode: "nftables"},
		{cni: "net.yaml", manifest: onPort8081, want: []string{"blocks cni the DaemonSet net uses port 8081"}},
		{cni: "net.yaml", manifest: strings.Replace(onPort8081, "8081", "8082", 1)},
		{cni: "net.yaml", manifest: strings.Replace(onPort8081, "true", "false", 1)},
		{cni: "none", facts: facts{"cni0": "10.244.1.1/24", "plugin-state": "/run/flannel/subnet.env"},
			want: []string{"as root: ip link delete cni0; rm /run/flannel/subnet.env"}},
	} {
		answer := sound(2)
		maps.Copy(answer, c.facts)
		daemons, err := addon.Daemons([]byte(c.manifest))
		if err != nil {
			t.Fatal(err)
		}
		r := Run(t.Context(), []Target{
			{ID: "cp1", Host: machine("cp1", sound(1)), Address: "10.0.0.1", Roles: all, New: !c.running},
			{ID: "w1", Host: machine("w1", answer), Address: "10.0.0.2", Roles: model.Worker, New: true, Ports: []string{"8081", "10250"}},
		}, Options{Layout: layout.Systemd(), Pods: "10.244.0.0/16", Plugin: Plugin{CNI: c.cni, ProxyMode: c.mode, Daemons: daemons}})
		got := ""
		for _, f := range r.Findings {
			got += fmt.Sprintln(f.Level, f.Check, f.Problem, f.Fix)
		}
		if c.want == nil && got != "" {
			t.Errorf("%s %v: %s", c.cni, c.facts, got)
		}
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s %v: no %q in\n%s", c.cni, c.facts, want, got)
			}
		}
	}
}

func TestFirewallFollowsTheRunningPlugin(t *testing.T) {
	for _, c := range []struct {
		cni, tunnel, port string
		joined            bool
		want              string
	}{
		{"calico", "tunl0", "179", true, "calico [{ 179 tcp} {  4}]"},
		{"calico", "vxlan.calico", "5473", true, "calico [{ 5473 tcp} { 4789 udp}]"},
		{"flannel", "flannel.1", "179", true, "flannel [{ 8472 udp}]"},
		{"calico", "tunl0", "179", false, " []"},
		{"other", "tunl0", "179", true, " []"},
	} {
		p := Plugin{CNI: "none"}.asObserved(&observe.Observation{Facts: map[model.HostID]inspect.Facts{"w1": {
			CNI: inspect.ParseCNI(`"type": "` + c.cni + `"`), Interfaces: map[string]string{"10.244.0.1": c.tunnel},
			Listeners: []inspect.Listener{{Port: c.port}}, Services: map[model.Component]service.State{model.Kubelet: {Up: c.joined}}}}})
		if got := fmt.Sprint(p.name(), " ", p.traffic()); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestFirewallAdviceTrustsNoRangeThatPodsDoNotUse(t *testing.T) {
	const pods = "10.244.0.0/16"
	for address, wantTrusted := range map[string]bool{"10.244.1.7": true, "10.0.1.7": false} {
		ob := &observe.Observation{Facts: map[model.HostID]inspect.Facts{"cp1": {
			Interfaces: map[string]string{address: "cilium_host", "192.0.2.1": "eth0"},
			Services:   map[model.Component]service.State{model.Kubelet: {Up: true}}}}}
		o := Options{Layout: layout.Systemd(), Pods: pods, Plugin: Plugin{otherRange: usesOtherRange(ob, pods)}}

		fix := firewalls(behindFirewalls[1], Host{firewalls: []string{"ufw"}}, behindFirewalls, o)[0].Fix

		isTrusted := strings.Contains(fix, "from "+pods)
		isExplained := strings.Contains(fix, "your network plugin's pod range")
		if isTrusted != wantTrusted || isExplained == wantTrusted {
			t.Errorf("with a pod interface at %s: %s", address, fix)
		}
	}
}
