package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestCausesAndWhatFollows(t *testing.T) {
	ended := func(looping bool) inspect.Facts {
		is := service.State{Installed: true, CrashLooping: looping}
		return inspect.Facts{Services: map[model.Component]service.State{model.Etcd: is, model.APIServer: is}}
	}
	stopped := func(v model.Component) inspect.Facts {
		return inspect.Facts{Services: map[model.Component]service.State{v: {Installed: true}}}
	}
	late, flag := inspect.Facts{Offset: -time.Hour}, []string{"log etcd", "flag provided but not defined: -x\nUsage:\n"}
	for _, c := range []struct {
		want   string // check@host+symptoms
		a, b   inspect.Facts
		frames []string
		cni    string
		nodes  map[model.HostID]kubeapi.NodeStatus
	}{
		{want: "", frames: []string{"disks", "/ 1024 9000000 10000000 96 100\n", "slow", "1", "token", "abcdef"}},
		{want: "", a: inspect.Facts{Err: errors.New("no route")}},
		{want: "network-plugin@b+0", nodes: map[model.HostID]kubeapi.NodeStatus{"b": {Address: "192.0.2.1", Why: kubeapi.NoPlugin}}},
		{want: "clock@a+0", a: late},
		{want: "clock@+0", a: late, b: late},
		{want: "disk@a+2 service@b+1", a: ended(true), b: ended(true), frames: []string{"disks", "/a disk 1024 12 1000 96 100\n"}},
		{want: "disk@a+0", frames: []string{"disks", "/ 1024 9000000 10000000 9 1000\n"}},
		{want: "", frames: []string{"run", "/run 1024 45000 47000 96 100\n"}}, // the /run of a small machine
		{want: "disk@a+0", frames: []string{"run", "/run 1024 64 47000 96 100\n"}},
		{want: "disk@a+2", a: ended(true), frames: []string{"read-only", "/var/lib/etcd\n"}},
		{want: "runtime@a+0", frames: []string{"blocked", "127.0.0.1:34113\n"}},
		{want: "masquerade@a+0", cni: "bridge", frames: []string{"masquerade", "ip quorate-masq\n"}},
		{want: "", cni: "flannel", frames: []string{"masquerade", "ip quorate-masq\n"}},
		{want: "slow-disk@a+2", a: ended(true), frames: []string{"slow", "7"}},
		{want: "settings@a+1", a: ended(true), frames: flag},
		{want: "service@a+1", a: ended(false), frames: flag},
		{want: "service@b+0 service@a+0", a: stopped(model.Scheduler), b: stopped(model.Etcd)},
	} {
		h := &goal.Host{}
		h.Inputs.Layout, h.Services[model.Etcd], h.Services[model.APIServer] = layout.Systemd(), &service.Service{}, &service.Service{}
		h.Services[model.Scheduler] = &service.Service{}
		frames := host.NewFrames()
		answer, err := frames.Parse(frames.Print(append(c.frames, "runtime", "1")...))
		if err != nil {
			t.Fatal(err)
		}
		s := Seen{hosts: map[model.HostID]host.Reply{"a": answer}, Observation: &observe.Observation{
			Facts: map[model.HostID]inspect.Facts{"a": c.a, "b": c.b}, API: observe.APIView{Nodes: c.nodes},
			Goal: &goal.Goal{File: &spec.Cluster{}, Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{"a": h, "b": h}}}}
		s.Goal.File.Spec.Network.CNI = c.cni
		var got []string
		for _, cause := range s.Judge(nil, nil).Causes {
			got = append(got, fmt.Sprintf("%s@%s+%d", cause.Check, cause.Host, len(cause.Symptoms)))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestMissingCNIConfigurationIsASymptom(t *testing.T) {
	crashing := corev1.Pod{Spec: corev1.PodSpec{NodeName: "a", HostNetwork: true}, Status: corev1.PodStatus{Phase: corev1.PodRunning,
		ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}}}
	proxy, plugin := crashing, crashing
	proxy.Namespace, proxy.Name, proxy.Labels = "kube-system", "proxy", map[string]string{"k8s-app": "kube-proxy"}
	plugin.Namespace, plugin.Name = "net", "plugin"
	plugin.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{
		HostPath: &corev1.HostPathVolumeSource{Path: "/etc/cni/net.d"}}}}
	for want, pods := range map[string][]corev1.Pod{"-n kube-system describe pod proxy": {plugin, proxy},
		"-n net describe pod plugin": {plugin}} {
		s := Seen{pods: pods, Observation: &observe.Observation{
			API:   observe.APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"a": {Address: "192.0.2.1", Why: kubeapi.NoPlugin}}},
			Facts: map[model.HostID]inspect.Facts{"a": {}},
			Goal:  &goal.Goal{File: &spec.Cluster{}, Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{"a": {}}}}}
		s.Goal.Hosts["a"].Inputs.Layout = layout.Systemd()
		got := s.Judge(nil, nil).Causes
		if len(got) != 1 || got[0].Check != "pod" || !strings.Contains(got[0].Fix, want) || len(got[0].Symptoms) != len(pods) {
			t.Errorf("want %s, got %+v", want, got)
		}
	}
}
