package adopt

import (
	"cmp"
	"context"
	_ "embed"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/containerd"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/render/kubeletconfig"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed files.sh
var filesScript string

// request is a list of arguments for files.sh.
type request []string

// What files.sh does with a path.
const (
	oneFile    = "file"       // prints the file
	allFiles   = "dir"        // prints the directory's files
	configs    = "configs"    // prints the directory's *.conf and *.cfg
	dropIns    = "dropins"    // prints the *.conf of the directory and its subdirectories
	matching   = "glob"       // prints the files that match a shell pattern
	onePEM     = "pem"        // prints the file's certificates, and whether it holds a key
	allPEMs    = "pems"       // like onePEM, for each file in the directory
	nestedPEMs = "pemtree"    // like allPEMs, including subdirectories
	tomlFiles  = "toml"       // like matching, for containerd's configuration without its credentials
	registries = "registries" // prints the names of the registries that have settings in a hosts directory of containerd
	resolve    = "resolve"    // takes a host name instead, and resolves it
)

func (r *request) add(kind string, paths ...string) {
	for _, p := range lists.Without(paths, []string{""}) {
		*r = lists.Add(*r, kind+":"+p)
	}
}

// fetch runs a request and returns the text files by path. It adds the certificates, keys, registries and resolved addresses to s.
func (s *Seen) fetch(ctx context.Context, h host.Host, r request) (map[string]string, error) {
	reply, err := host.Inspect(ctx, h, host.Script{What: "read configuration files", Text: filesScript, Args: r, Secret: true})
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, part := range reply.Names() {
		body, _ := reply.Part(part)
		switch kind, at, _ := strings.Cut(part, " "); kind {
		case "file":
			files[at] = string(body)
		case "cert":
			s.Certs[at] = body
		case registries:
			s.Registries = lists.Set(append(s.Registries, strings.Fields(string(body))...))
		case "key":
			s.Keys = lists.Add(s.Keys, at)
		}
	}
	for line := range strings.Lines(reply.Text("resolved")) {
		address, _, _ := strings.Cut(line, " ")
		s.Resolved = lists.Add(s.Resolved, address)
	}
	return files, nil
}

// readFiles follows a host's configuration from the kubelet's flags to its files, from there to the static pods, and from
// those to certificates and proxy configurations. Each step needs the parsed result of the one before.
func (s *Seen) readFiles(ctx context.Context, h host.Host) error {
	if err := s.readKubeletFiles(ctx, h); err != nil {
		return err
	}
	var r request
	r.add(allFiles, s.ManifestDir)
	if name, _ := splitServer(s.Server); net.ParseIP(name) == nil {
		r.add(resolve, name)
	}
	var err error
	if s.Files, err = s.fetch(ctx, h, r); err != nil {
		return err
	}
	r = s.proxyRequest()
	r.add(allPEMs, s.certificateDirs()...)
	r.add(onePEM, layout.Kubeadm().Kubelet.ClientPEM)
	if p, runs := lists.Find(s.Processes, func(p Process) bool { return p.Name == "containerd" && !p.Contained }); runs {
		config := cmp.Or(p.Flag("config"), p.Flag("c"), layout.Kubeadm().Containerd.Config)
		found, err := containerd.ReadRegistries(config, func(pattern string) (map[string]string, error) {
			return s.fetch(ctx, h, request{tomlFiles + ":" + pattern})
		})
		if err != nil {
			return err
		}
		if len(found.Dirs) == 0 {
			found.Dirs = []string{path.Join(path.Dir(config), "certs.d")}
		}
		s.Registries = found.Names
		r.add(registries, found.Dirs...)
	}
	s.Balancers, err = s.fetch(ctx, h, r)
	return err
}

// readKubeletFiles reads the kubelet's configuration and the host's kubeconfigs, whose private keys it discards.
func (s *Seen) readKubeletFiles(ctx context.Context, h host.Host) error {
	at := layout.Kubeadm()
	config, dropInDir := cmp.Or(s.Flag("kubelet", "config"), at.Kubelet.Config), s.Flag("kubelet", "config-dir")
	own := cmp.Or(s.Flag("kubelet", "kubeconfig"), at.Kubelet.Kubeconfig)
	var r request
	r.add(oneFile, config, own)
	r.add(dropIns, dropInDir)
	r.add(configs, at.Kubernetes)
	files, err := s.fetch(ctx, h, r)
	if err != nil {
		return err
	}
	var layers []string
	if text, there := files[config]; there {
		layers = append(layers, text)
	}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if dropInDir != "" && strings.HasPrefix(file, path.Clean(dropInDir)+"/") {
			layers = append(layers, files[file])
		} else if conf, err := clientcmd.Load([]byte(files[file])); err == nil {
			if _, user, whole := kubeconfig.Current(conf); whole {
				s.Certs[file] = user.ClientCertificateData
			}
		}
	}
	s.Server, _ = kubeconfig.Server([]byte(files[own])) // a host that is not a node has none
	s.Kubelet, s.KubeletErr = kubeletconfig.Effective(layers, s.flags("kubelet"))
	dir, _ := s.Kubelet["staticPodPath"].(string)
	s.ManifestDir = path.Clean(cmp.Or(edit.Resolve(path.Dir(config), dir), at.Kubelet.Manifests))
	return nil
}

// certificateDirs returns the directories of the certificates that the API server and any etcd on the host use.
func (s Seen) certificateDirs() (dirs []string) {
	for _, flags := range append(lists.Map(s.etcds(), Process.Flags), s.flags("kube-apiserver"), s.flags("etcd")) {
		for _, flag := range []string{"client-ca-file", "tls-cert-file", "etcd-cafile", "etcd-certfile", "cert-file", "peer-cert-file",
			"trusted-ca-file", "peer-trusted-ca-file", "proxy-client-cert-file", "requestheader-client-ca-file", "kubelet-client-certificate"} {
			dirs = append(dirs, lists.Map(flags[flag], dirOf)...)
		}
	}
	if at := layout.Kubeadm().PKI; len(dirs) == 0 {
		return []string{at.Dir, path.Dir(at.EtcdCA.Cert)}
	}
	return dirs
}
