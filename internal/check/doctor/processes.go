package doctor

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed processes.sh
var processesText string

// compared are the components whose processes are compared with their files.
var compared = []model.Component{model.Containerd, model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet,
	model.KubeProxy}

// processes is how the running components of a host relate to their files.
type processes struct {
	host.Reply
	lostFlags []string // those that an adopted kubelet needs or runs with, and that its unit's files do not set
}

func (s *Seen) queryProcesses(ctx context.Context, h host.Host, id model.HostID) (*processes, error) {
	at, services := s.Goal.LayoutOn(id), s.Facts[id].Services
	needsContainerd := services[model.Kubelet].Installed && !at.CRIO && !slices.Contains(s.OnDocker(), id) &&
		!strings.Contains(strings.Join(services[model.Kubelet].Argv, " "), "cri-docker")
	script := host.Script{What: "compare processes with their files", Text: at.Script(processesText)}
	for _, v := range compared {
		if is := services[v]; is.Up && is.PID != 0 && s.Goal.Host(id).Services[v] != nil && (v != model.Containerd || needsContainerd) {
			script.Args = append(script.Args, fmt.Sprintf("%s:%d", v, is.PID))
		}
	}
	reply, err := host.Inspect(ctx, h, script)
	if err != nil {
		return nil, err
	}
	return &processes{reply, s.lostFlags(ctx, h, id)}, nil
}

// lostFlags reads the unit of a kubelet that kubeadm has set up. It judges only a unit that it can parse, and that starts no wrapper.
func (s *Seen) lostFlags(ctx context.Context, h host.Host, id model.HostID) []string {
	is := s.Facts[id].Services[model.Kubelet]
	if s.Goal.Host(id).Origin != model.FoundPods || !is.Installed {
		return nil
	}
	unit, err := remote.ReadUnit(ctx, h, s.Goal.LayoutOn(id).Service(model.Kubelet), model.Kubelet)
	if err != nil || path.Base(unit.Binary()) != model.Kubelet.String() {
		return nil
	}
	needed := lists.Add(edit.ReadArguments(is.Argv[min(1, len(is.Argv)):]).Names(), "kubeconfig")
	return slices.DeleteFunc(needed, edit.ReadArguments(unit.Words()).Has)
}

// process returns a part of the output of processes.sh.
func (s *Seen) process(id model.HostID, frame string) string {
	if p := s.processes[id]; p != nil {
		return p.Text(frame)
	}
	return ""
}

// withoutCRI reports a containerd that does not serve CRI, or will not after a restart. Docker's package installs such a configuration.
func (s *Seen) withoutCRI(id model.HostID) []fault {
	config, absent := s.process(id, "cri disabled"), s.process(id, "cri") != ""
	if config == "" && !absent {
		return nil
	}
	unit, adopted := s.Goal.LayoutOn(id).Unit(model.Containerd), s.Goal.Host(id).Services[model.Containerd].IsAdopted()
	restart := "run `systemctl restart " + unit + "`"
	f := fault{fix: runApply, byApply: !adopted && config != "", noPods: adopted && absent, inRuntime: config == "",
		fails: func(p planned) bool {
			if !adopted { // apply restores its configuration
				return p.Reboots
			}
			return (absent && p.needsRuntime()) || p.starts(model.Containerd)
		}}
	if adopted {
		f.fix = s.enableCRI(id, config) + ", and then " + restart
	}
	switch {
	case config == "":
		f.problem, f.fix = unit+" does not serve CRI", restart+`; or, if that does not help, look for "failed to load plugin" in its log`
	case absent:
		f.problem = fmt.Sprintf("%s does not serve CRI, which %s disables", unit, config)
	default:
		f.problem = fmt.Sprintf("%s disables CRI, so %s will not serve it after a restart", config, unit)
	}
	return []fault{f}
}

// enableCRI says how to correct the configuration file of an adopted containerd.
func (s *Seen) enableCRI(id model.HostID, config string) string {
	if previous := s.process(id, "cri previous"); previous != "" {
		return restorePrevious(previous)
	}
	const replaced = "if a package has replaced that file, restore your settings in it, such as SystemdCgroup; "
	if s.process(id, "cri only") == "" {
		return replaced + "remove CRI from disabled_plugins"
	}
	return replaced + "run `sed -i '/^ *disabled_plugins/s/^/#/' " + host.Quote(config) + "`"
}

// restorePrevious says how to restore a file from the copy that a package manager has saved beside it. cp keeps the current file too.
func restorePrevious(saved string) string {
	file := strings.TrimSuffix(saved, path.Ext(saved))
	return "run `cp -pb " + host.Quote(saved) + " " + host.Quote(file) + "` to restore the file that a package has replaced"
}

// restoreFlags says how to get back the flags that an adopted kubelet has lost.
func (p *processes) restoreFlags() string {
	for line := range strings.Lines(p.Text("kubelet previous")) {
		words := strings.Fields(line)
		if slices.ContainsFunc(p.lostFlags, func(name string) bool { return slices.Contains(words, "--"+name) }) {
			return restorePrevious(words[0])
		}
	}
	return "restore its drop-in (usually 10-kubeadm.conf) or environment file, or remove a later drop-in that replaces ExecStart"
}

// kubeletFlags reports an adopted kubelet whose drop-in or environment file was replaced or deleted. Only the loss of --kubeconfig
// refuses a step, because other flags may have been removed on purpose.
func (s *Seen) kubeletFlags(id model.HostID) []fault {
	p := s.processes[id]
	if p == nil || len(p.lostFlags) == 0 {
		return nil
	}
	return []fault{{problem: "the kubelet's unit no longer sets --" + strings.Join(p.lostFlags, ", --"),
		fix: "unless that is intended, " + p.restoreFlags() + "; then run " +
			"`systemctl daemon-reload` and `systemctl restart " + s.Goal.LayoutOn(id).Unit(model.Kubelet) + "`",
		fails: func(step planned) bool {
			return slices.Contains(p.lostFlags, "kubeconfig") && step.starts(model.Kubelet)
		}}}
}

// kubeletVersions reports a kubelet that the version skew policy does not allow with any of the API servers.
func (s *Seen) kubeletVersions(found say) {
	servers := s.Versions(model.APIServer)
	for _, id := range s.LoggedIn() {
		is := s.Facts[id].Services[model.Kubelet].Version
		if is == "" || len(servers) == 0 || !s.Goal.Host(id).Services[model.Kubelet].IsAdopted() {
			continue
		}
		if !slices.ContainsFunc(servers, func(server string) bool {
			behind := release.Minor(server) - release.Minor(is)
			return behind >= 0 && behind <= release.KubeletSkew(release.Minor(server))
		}) {
			found(id, fmt.Sprintf("install kubelet %s, hold its package, and run `systemctl restart %s`", release.Series(servers[0]),
				s.Goal.LayoutOn(id).Unit(model.Kubelet)), "the kubelet is %s, which Kubernetes does not support with kube-apiserver %s", is, servers[0])
		}
	}
}

// replacedBinaries reports the processes that would have another version after a restart.
func (s *Seen) replacedBinaries(found record) {
	for _, id := range s.LoggedIn() {
		for _, v := range compared {
			var binary, runs, installed string
			if _, err := fmt.Sscan(s.process(id, "binary "+v.String()), &binary, &runs, &installed); err != nil || runs == installed {
				continue
			}
			report := found.manual
			have, fix := s.Have.Hosts[id], "run `systemctl restart "+s.Goal.LayoutOn(id).Unit(v)+"`"
			switch {
			case s.Goal.Host(id).Services[v].IsAdopted() && installed == "none":
				fix = "install " + runs + " again"
			case s.Goal.Host(id).Services[v].IsAdopted():
				fix = "install " + runs + " again, and hold its package; or, if the change is intended, " + fix
			case !model.Same(have.Binaries, s.Goal.Want.Hosts[id].Binaries) || have.Components[v].Disk.Is(service.OtherBinary):
				fix = runApply
				report = found.byApply
			}
			if installed == "none" {
				installed = "missing or empty"
			}
			report(id, fix, "%s %s is running, but %s is %s", v, runs, binary, installed)
		}
	}
}
