package service

import (
	_ "embed"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// StaticPods runs each component as a static pod of the host's kubelet. A
// manifest that changes is a restart: the kubelet sees to it by itself.
type StaticPods struct {
	// Manifests is the folder whose pods the kubelet runs without being told by an
	// API server. A copy of a manifest in it would be a second pod.
	Manifests string
	Crictl    string // the program with its socket
	Kubelet   string // the kubelet's unit
	Etcd, API string // the names of etcd's pod and of the API server's
}

// freeKubelet has no single quotes: it stands between two.
//
//go:embed freekubelet.sh
var freeKubelet string

// Pods runs static pods where a layout has them.
func Pods(at layout.Layout) StaticPods {
	socket := "unix://" + at.Containerd.Socket
	return StaticPods{Manifests: at.Kubelet.Manifests, Crictl: at.Binary("crictl") + " -r " + socket + " -i " + socket,
		Kubelet: at.Service(model.Kubelet), Etcd: at.Unit(model.Etcd), API: at.Unit(model.APIServer)}
}

// IsPod says that the kubelet runs it.
func (s Service) IsPod() bool {
	_, is := s.Kind.(StaticPods)
	return is
}

// Path of the manifest.
func (k StaticPods) Path(name string) string { return path.Join(k.Manifests, name+".yaml") }

// Stamped has nothing to write: kubeadm does.
func (StaticPods) Stamped(Service, string) string { return "" }

// Begin has nothing to do: the kubelet watches the folder.
func (StaticPods) Begin([]string) string { return "" }

// Apply ends a container that is to read again what is not in its manifest. Of
// a manifest that changed after it started, the kubelet makes a new pod. One that
// waits for an older pod of that name, which is gone, waits for ever: where a
// manifest has lain for a minute and nothing runs, the kubelet starts anew.
func (k StaticPods) Apply(s Service, c Change) string {
	if c == Keep {
		return ""
	}
	if c == Restart && s.Made != nil && s.Made.OnlyNamed && len(s.Once) > 0 {
		return k.signal(s.Name)
	}
	find := "p=\n" // what did not run before reads all that there is
	if c == Restart {
		find = k.free(s.Name) + fmt.Sprintf("p=$(%s ps -q --name '^%s$' 2>/dev/null | head -n 1)\n", k.Crictl, s.Name)
	}
	return changedSince + find + fmt.Sprintf(`if [ -n "$p" ] && started=$(%[1]s inspect -o go-template --template '{{.info.pid}}' "$p" 2>/dev/null) && [ -d "/proc/$started" ]; then
	changed_since "$started" %[3]s || systemd-run -q --no-block --collect %[1]s stop -t 30 "$p"
elif ! pidof %[2]s >/dev/null && [ "$(stat -c %%Y %[3]s)" -lt $(($(date +%%s) - 60)) ]; then systemctl restart %[4]s
fi
`, k.Crictl, s.Name, k.Path(s.Name), k.Kubelet)
}

// changedSince defines changed_since PID FILE, which succeeds if the file was modified after the process started. It counts in
// hundredths of a second, because a kubelet starts a pod within a second of seeing its manifest.
const changedSince = `changed_since() {
	read -r booted _ </proc/uptime
	age=$(( ($(date +%s%N) - $(date -r "$2" +%s%N)) / 10000000 ))
	[ "$age" -ge 0 ] && [ "$age" -le $(( ${booted%.*}${booted#*.} - $(sed 's/.*) //' "/proc/$1/stat" | cut -d' ' -f20) )) ]
}
`

// signal ends a controller where others have made the cluster, whose hosts need have no
// crictl; the kubelet starts it again. One with a network of its own is somebody's workload.
func (StaticPods) signal(name string) string {
	return `for p in $(pidof ` + name + `); do [ ! "/proc/$p/ns/net" -ef /proc/1/ns/net ] || kill "$p" || true; done` + "\n"
}

// free keeps the kubelet from waiting for an etcd that waits for the kubelet.
func (k StaticPods) free(name string) string {
	if name != k.Etcd {
		return ""
	}
	return fmt.Sprintf("! p=$(pidof -s %[1]s) || systemd-run -q --no-block --collect sh -c '%[2]s' sh '%[3]s' \"$p\" %[1]s %[4]s\n", k.Etcd,
		freeKubelet, k.Crictl, k.API)
}

// SetOverridesAside has nothing to do: a manifest is one file, and it is ours.
func (StaticPods) SetOverridesAside(string) string { return ":" }

// Diagnose reads the newest log of the container, and what the kubelet says.
func (k StaticPods) Diagnose(name string) string {
	return fmt.Sprintf(`%[1]s ps -a --name '^%[2]s$' 2>/dev/null | sed 1d | head -n 1
f=$(ls -t /var/log/pods/kube-system_%[2]s-*/%[2]s/*.log 2>/dev/null | head -n 1)
if [ -n "$f" ]; then tail -n 300 "$f" | cut -d' ' -f4- | %[3]s; else
	journalctl -q -u kubelet -n 300 --no-pager -o cat 2>/dev/null | grep -F %[2]s | %[3]s; fi`, k.Crictl, name, lastLines)
}

var _, _ Kind = Systemd{}, StaticPods{}
