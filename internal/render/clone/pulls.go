package clone

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/containerd"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// PullSource is what the image pulls of an existing node depend on.
type PullSource struct {
	Runtime []string          // the command line of its container runtime; a single "" if that is not running
	Version string            // the output of the runtime's --version
	Kubelet string            // the command line of its kubelet
	Proxy   string            // the runtime's proxy variables, as lines of NAME=VALUE
	Hosts   string            // its hosts file
	Logins  string            // the kubelet's config.json
	CAs     map[string]string // the files that were added to its trust store
	// Read returns its files that match a pattern, by path.
	Read func(pattern string) (map[string]string, error)
}

// pulls derives the image pull settings of a new node.
type pulls struct {
	PullSource
	to      component.Inputs
	files   map[string]string
	unit    []string // lines for containerd's unit
	servers []string // the registries, mirrors and proxies
	omitted []string
}

// For returns the files that a new node needs, by path, and describes what cannot be copied. hosts is that node's hosts file.
func (s PullSource) For(to component.Inputs, hosts string) (files map[string]string, omitted []string, err error) {
	p, at := pulls{PullSource: s, to: to, files: map[string]string{}}, to.Layout
	p.trust()
	if !at.Origins.Cloned(model.Containerd) { // otherwise these come with its unit
		p.proxy()
		if err := p.registries(); err != nil {
			return nil, nil, err
		}
	}
	if len(p.unit) > 0 { // the host's own drop-ins sort after it
		p.files[path.Join(layout.UnitDir, at.Service(model.Containerd)+".d", "00-image-pulls.conf")] =
			"[Service]\n" + strings.Join(p.unit, "\n") + "\n"
	}
	if (to.OwnRuntime || at.Origins.Cloned(model.Containerd) && at.OnDocker()) && len(p.files) > 0 {
		clear(p.files)
		p.omit("the container runtime's settings, because this host has its own runtime")
	}
	if s.Logins != "" {
		p.files[path.Join(cmp.Or(at.Kubelet.Data, at.Kubelet.Root), "config.json")] = s.Logins + "\n"
	}
	if strings.Contains(s.Kubelet, "--image-credential-provider-config") {
		p.omit("the kubelet's credential provider plugins")
	}
	for _, name := range lists.Set(lists.Map(p.servers, containerd.Hostname)) {
		if topology.Resolve(s.Hosts, name) != "" && topology.Resolve(hosts, name) == "" {
			p.omit("the line for " + name + " in /etc/hosts")
		}
	}
	return p.files, lists.Set(p.omitted), nil
}

func (p *pulls) omit(what string) { p.omitted = append(p.omitted, what) }

var pemCertificate = regexp.MustCompile(`-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----`)

// trust makes only containerd trust the added CAs, which works the same on every distribution.
func (p *pulls) trust() {
	var certs []string
	for _, text := range p.CAs {
		if c, err := x509.ParseCertificate([]byte(text)); err == nil { // RHEL accepts DER
			text = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
		}
		certs = append(certs, pemCertificate.FindAllString(text, -1)...)
	}
	if dir := p.to.Layout.Containerd.Copied() + "/trusted"; len(certs) > 0 {
		p.files[dir+"/ca.crt"] = strings.Join(lists.Set(certs), "\n") + "\n"
		p.unit = append(p.unit, edit.Environment("SSL_CERT_DIR", dir+":"+layout.SystemCertDirs))
	}
}

// proxy keeps a URL with credentials out of the unit, whose settings every user of the host can query.
func (p *pulls) proxy() {
	env, private := service.Pairs(p.Proxy, "="), p.to.Layout.Containerd.Copied()+"/proxy.env"
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY"} {
		value := cmp.Or(env[name], env[strings.ToLower(name)])
		switch {
		case value == "":
			continue
		case containerd.IsLocal(value):
			p.omit("the HTTP proxy, because it is on that node's loopback address")
			continue
		case strings.Contains(value, "@"):
			p.files[private] += name + `="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + "\"\n"
			p.unit = lists.Add(p.unit, "EnvironmentFile=-"+private)
		default:
			p.unit = append(p.unit, edit.Environment(name, value))
		}
		p.servers = append(p.servers, value)
		p.unit = lists.Add(p.unit, edit.Environment("NO_PROXY", p.to.NoProxy(cmp.Or(env["NO_PROXY"], env["no_proxy"]))))
	}
}

func (p *pulls) registries() error {
	if p.Runtime[0] == "" {
		p.omit("any HTTP proxy, because the container runtime is not running there")
	} else if name := path.Base(p.Runtime[0]); name != "containerd" {
		p.omit("any mirrors and registry certificates of " + name)
		return nil
	}
	flags := edit.ReadArguments(p.Runtime[1:])
	config := cmp.Or(flags.One("config"), flags.One("c"), layout.Kubeadm().Containerd.Config)
	found, err := containerd.ReadRegistries(config, p.Read, p.implicitImports()...)
	if err != nil {
		return err
	}
	p.servers = append(p.servers, found.Names...)
	switch logins, err := found.Logins(); {
	case err != nil:
		return err
	case logins != nil && p.to.PackagedRuntime:
		p.omit("the credentials in " + config + ", because containerd 1 cannot merge them into its configuration")
	case logins != nil:
		p.files[p.to.Layout.Containerd.DropIns()+"/00-registry-credentials.toml"] = string(logins)
	}
	if len(found.Dirs) == 0 {
		found.Dirs = []string{path.Join(path.Dir(config), "certs.d")}
	}
	return p.hostsDirs(found)
}

var runtimeVersion = regexp.MustCompile(`\d+\.\d+\.\d+`)

// implicitImports returns what containerd imports by default. Before 2.3.9, drop-ins have no effect unless config.toml names them.
func (p *pulls) implicitImports() []string {
	if release.Compare(runtimeVersion.FindString(p.Version), "2.3.9") < 0 {
		return nil
	}
	return []string{layout.Kubeadm().Containerd.DropIns() + "/*.toml"}
}

// hostsDirs takes each registry's settings from the first place that has any.
func (p *pulls) hostsDirs(found containerd.Registries) error {
	source := map[string]string{}
	for name, text := range found.InlineHosts() {
		source[name] = "inline"
		if err := p.registryFile(path.Join(found.Dirs[0], name, containerd.HostsFile), text); err != nil {
			return err
		}
	}
	for _, dir := range found.Dirs {
		files, err := p.Read(path.Join(dir, "*", "*"))
		if err != nil {
			return err
		}
		for _, file := range slices.Sorted(maps.Keys(files)) {
			name := path.Base(path.Dir(file))
			if source[name] = cmp.Or(source[name], dir); source[name] != dir {
				continue
			}
			if err := p.registryFile(file, files[file]); err != nil {
				return err
			}
		}
	}
	return nil
}

// registryFile adds a file of a hosts directory, and those that it names elsewhere. Their paths may have another purpose on the new node,
// so they move below containerd's directory.
func (p *pulls) registryFile(file, text string) error {
	at, dir := p.to.Layout, path.Dir(file)
	p.servers = append(p.servers, path.Base(dir))
	var named []string
	if path.Base(file) == containerd.HostsFile {
		named = lists.Where(containerd.TLSFiles(text), func(name string) bool { return strings.Contains(name, "/") })
		p.servers = append(p.servers, containerd.Endpoints(text)...)
	}
	for _, name := range named {
		from := path.Clean(edit.Resolve(dir, name))
		found, err := p.Read(from)
		if err != nil {
			return err
		}
		below := func(file string) bool { return strings.HasPrefix(from, path.Dir(file)+"/") }
		switch content, exists := found[from]; {
		case !exists:
			p.omit(from + ", which is missing there")
		case pki.HasKey([]byte(content)) && slices.ContainsFunc([]string{at.PKI.CA.Key, at.PKI.EtcdCA.Key, at.Kubelet.ClientPEM}, below):
			p.omit(from + ", which is stored with the cluster's private keys")
		default:
			to := at.Containerd.Copied() + strings.TrimPrefix(from, at.Containerd.Copied())
			p.files[to], text = content, strings.NewReplacer(`"`+name+`"`, `"`+to+`"`, "'"+name+"'", "'"+to+"'").Replace(text)
		}
	}
	p.files[path.Join(at.Containerd.Registries, path.Base(dir), path.Base(file))] = text
	return nil
}
