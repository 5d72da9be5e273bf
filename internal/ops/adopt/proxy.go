package adopt

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// proxy is an nginx or HAProxy on a host.
type proxy struct {
	Binary   string
	Manifest string   // the path of its static pod manifest, or
	Unit     string   // its systemd unit
	Config   string   // the host path of the file that lists the API servers
	files    []string // candidates for Config, the likeliest first
	dirs     []string // directories with further candidates
}

var proxyPrograms = []string{"nginx", "haproxy"}

// staticPods returns the host's static pods by the path of their manifest.
func (s Seen) staticPods() map[string]corev1.Pod {
	pods := map[string]corev1.Pod{}
	for file, text := range s.Files {
		var pod corev1.Pod
		if slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(file)) && yaml.Unmarshal([]byte(text), &pod) == nil {
			pods[file] = pod
		}
	}
	return pods
}

// runs reports whether a container runs a binary, judging by its image and command.
func runs(c corev1.Container, program string) bool {
	return strings.Contains(path.Base(c.Image), program) || len(c.Command) > 0 && path.Base(c.Command[0]) == program
}

func podRuns(pod corev1.Pod, program string) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return runs(c, program) })
}

// proxies returns the host's nginx and HAProxy instances, whatever they are for.
func (s Seen) proxies() (out []proxy) {
	pods := s.staticPods()
	for _, program := range proxyPrograms {
		for _, file := range slices.Sorted(maps.Keys(pods)) {
			if c, found := lists.Find(pods[file].Spec.Containers, func(c corev1.Container) bool { return runs(c, program) }); found {
				p := proxy{Binary: program, Manifest: file}
				p.files, p.dirs = hostPaths(pods[file], c, proxyConfigs(program, slices.Concat([]string{program}, c.Command, c.Args)))
				out = append(out, p)
			}
		}
		for _, p := range s.Processes {
			if p.Name == program && p.Unit != "" {
				files := proxyConfigs(program, p.Argv)
				out = append(out, proxy{Binary: program, Unit: p.Unit, files: files, dirs: files}) // haproxy -f also takes a directory
			}
		}
	}
	return out
}

// proxyConfigs returns the configuration files given on a command line, or else the proxy's default paths.
func proxyConfigs(program string, argv []string) []string {
	if named := flagsOf(argv)[map[string]string{"nginx": "c", "haproxy": "f"}[program]]; len(named) > 0 && path.IsAbs(named[0]) {
		return named
	}
	return layout.ProxyConfigs[program]
}

// hostPaths translates paths in a container to paths on the host. It also returns all host paths that the container mounts.
func hostPaths(pod corev1.Pod, c corev1.Container, inside []string) (files, mounted []string) {
	for _, mount := range c.VolumeMounts {
		v, _ := lists.Find(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		if v.HostPath == nil {
			continue
		}
		source := path.Join(v.HostPath.Path, mount.SubPath)
		mounted = append(mounted, source)
		for _, file := range inside {
			if rest, below := strings.CutPrefix(file+"/", path.Clean(mount.MountPath)+"/"); below {
				files = append(files, path.Join(source, rest))
			}
		}
	}
	return append(files, mounted...), mounted
}

// proxyRequest returns a request for every file that may configure a load balancer on the host.
func (s Seen) proxyRequest() (r request) {
	r.add(matching, layout.BalancerConfigs...)
	for _, p := range s.proxies() {
		r.add(oneFile, p.files...)
		r.add(configs, p.dirs...)
	}
	return r
}

// apiProxy returns the proxy that listens on a port and forwards to API servers.
func (s Seen) apiProxy(port string, isAPIServer func(address string) bool) (proxy, bool) {
	listens := regexp.MustCompile(`(?m)^[^#]*\b(listen|bind)\s+(\S*:)?` + regexp.QuoteMeta(port) + `\b`)
	for _, p := range s.proxies() {
		others := lists.Where(slices.Sorted(maps.Keys(s.Balancers)), func(file string) bool { return slices.Contains(p.dirs, path.Dir(file)) })
		for _, file := range slices.Concat(p.files, others) {
			text := s.Balancers[file]
			if (s.listens(port) == p.Binary || listens.MatchString(text)) && slices.ContainsFunc(backends(text), isAPIServer) {
				p.Config = file
				return p, true
			}
		}
	}
	return proxy{}, false
}

// backends returns the servers of an nginx or HAProxy configuration as host:port.
func backends(config string) (addresses []string) {
	b, err := edit.ReadBalancer(config)
	if err != nil {
		return nil
	}
	for _, pool := range b.Pools() {
		for _, server := range pool.Servers {
			addresses = append(addresses, server.Address)
		}
	}
	return addresses
}

// String describes the proxy: its binary, its static pod or unit, and its configuration file.
func (p proxy) String() string {
	started := "static pod " + path.Base(p.Manifest)
	if p.Manifest == "" {
		started = "unit " + p.Unit
	}
	return p.Binary + " (" + started + ", " + p.Config + ")"
}

// virtualIP returns the name of the daemon that manages a virtual IP on the host, or "".
func (s Seen) virtualIP() string {
	for _, program := range []string{"kube-vip", "keepalived"} {
		_, found := s.Process(program)
		for _, pod := range s.staticPods() {
			found = found || podRuns(pod, program)
		}
		if found {
			return program
		}
	}
	return ""
}

// kubeVIPAddress returns the address that a kube-vip static pod on the host announces for the control plane, or "".
func (s Seen) kubeVIPAddress() (address string) {
	for _, file := range slices.Sorted(maps.Keys(s.staticPods())) {
		address = cmp.Or(address, clone.KubeVIPAddress(s.Files[file]))
	}
	return address
}
