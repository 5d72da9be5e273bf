package units

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// paths returns the paths that a host's components use, keyed as in the cluster file.
func (h Host) paths() map[string]string {
	api := func(name string) string { return h.flag("kube-apiserver", name) }
	all := map[string]string{"kubeletKubeconfig": h.flag("kubelet", "kubeconfig")}

	if h.runs(model.Nginx) {
		all["loadBalancer"] = h.nginx().Path
	}
	if h.runs(model.APIServer) {
		maps.Copy(all, map[string]string{"ca": api("client-ca-file"),
			"serviceAccountKey": h.signingKey(), "serviceAccountPublicKey": h.publicKey,
			"apiClient":    cmp.Or(api("kubelet-client-certificate"), api("tls-cert-file")),
			"apiClientKey": cmp.Or(api("kubelet-client-key"), api("tls-private-key-file"))})
	}
	if h.runs(model.APIServer) || h.runs(model.Etcd) {
		all["etcdCA"] = cmp.Or(h.flag("etcd", "trusted-ca-file"), api("etcd-cafile"), api("client-ca-file")) // without TLS, any will do
		all["etcdClient"] = h.etcdClient().Cert
		all["etcdClientKey"] = h.etcdClient().Key
	}
	if data := h.etcdData(); data != "" {
		all["etcdData"] = data
		all["etcdLog"] = cmp.Or(h.flag("etcd", "wal-dir"), path.Join(data, "member", "wal"))
	}

	known := map[string]string{}
	for key, at := range all {
		if at != "" {
			known[key] = path.Clean(at)
		}
	}
	return known
}

func (h Host) ports() map[string]string {
	ports := map[string]string{}
	if h.runs(model.APIServer) {
		ports["apiServer"] = cmp.Or(h.flag("kube-apiserver", "secure-port"), "6443")
	}
	if h.runs(model.Etcd) {
		ports["etcdClient"] = h.etcdClientURL().Port()
		ports["etcdPeer"] = h.etcdPeerURL().Port()
	}
	return ports
}

func (h Host) units() map[string]string {
	units := map[string]string{}
	for _, v := range components() {
		if s, _ := h.Service(h.program(v)); h.runs(v) {
			units[v.String()] = s.Unit
		}
	}
	return units
}

// firstValues merges the hosts' values. The first host that has a key decides.
func (m *maker) firstValues(of func(Host) map[string]string) map[string]string {
	merged := map[string]string{}
	for _, h := range slices.Backward(m.Hosts) {
		maps.Copy(merged, of(h))
	}
	return merged
}

// places records the paths and unit names that differ from the defaults, and those in which a host differs from the others.
func (m *maker) places() {
	paths := m.firstValues(m.pathsWithKeys)
	for _, need := range []string{"ca", "etcdCA", "serviceAccountKey", "serviceAccountPublicKey", "etcdClient", "etcdClientKey", "apiClient",
		"apiClientKey", "etcdData"} {
		if paths[need] == "" {
			m.refuse("%s could not be determined from the flags of etcd and the API server", need)
		}
	}

	a := m.file.Spec.Adopted
	dir := path.Dir(paths["ca"])
	a.Paths = otherPaths(usual(dir), paths)
	if dir != usual("").PKI.Dir {
		a.Paths["pki"] = dir
	}
	a.Units = otherUnits(usual(dir), m.firstValues(Host.units))

	common := layout.Systemd().With(a.Paths, nil, a.Units)
	a.HostPaths = m.byHost(func(h Host) map[string]string { return otherPaths(common, m.pathsWithKeys(h)) })
	a.HostUnits = m.byHost(func(h Host) map[string]string { return otherUnits(common, h.units()) })
}

// otherPaths returns the entries that a layout needs to have these paths.
func otherPaths(at layout.Layout, paths map[string]string) map[string]string {
	other := map[string]string{}
	if data := paths["etcdData"]; data != "" && data != at.Etcd.Data {
		other["etcdData"] = data
		at = at.With(other, nil, nil) // this moves the default of etcdLog
	}

	for key, is := range paths {
		if at.Path(key) != is {
			other[key] = is
		}
	}
	return other
}

func otherUnits(at layout.Layout, units map[string]string) map[string]string {
	other := map[string]string{}
	for _, v := range components() {
		if is := units[v.String()]; is != "" && is != at.Unit(v) {
			other[v.String()] = is
		}
	}
	return other
}

// byHost returns the values of the hosts in the file that have any, or nil.
func (m *maker) byHost(of func(Host) map[string]string) map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, h := range m.Hosts {
		if values := of(h); len(values) > 0 && m.file.IsFound(m.nameOf(h)) {
			all[m.nameOf(h)] = values
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// recordPorts records the ports that differ from the defaults. The file has one value for all hosts, so the hosts must agree.
func (m *maker) recordPorts() {
	ports := m.firstValues(Host.ports)
	for _, h := range m.Hosts {
		own := h.ports()
		for _, key := range slices.Sorted(maps.Keys(own)) {
			if own[key] != ports[key] {
				m.refuse("the port %s is %s on %s but %s on another host, and the file only supports one value for all hosts",
					key, own[key], h.Name, ports[key])
			}
		}
	}

	at := usual("")
	defaults := map[string]string{"apiServer": at.APIServer.Port, "etcdClient": at.Etcd.ClientPort, "etcdPeer": at.Etcd.PeerPort}
	maps.DeleteFunc(ports, func(key, port string) bool { return port == defaults[key] })
	m.file.Spec.Adopted.Ports = ports
}

// pathsWithKeys adds the keys of a host's CAs to its paths. A key that no host has gets the path at which quorate would look for it.
func (m *maker) pathsWithKeys(h Host) map[string]string {
	paths := h.paths()
	if ca := paths["etcdCA"]; ca != "" {
		cluster := cmp.Or(paths["ca"], m.first.paths()["ca"])
		if text := h.certText(ca); text != nil && bytes.Equal(text, m.first.certText(m.first.paths()["ca"])) {
			ca = cluster // a copy of it
		}
		paths["etcdCAKey"] = cmp.Or(m.keyOf(paths["etcdCA"]), m.keyOf(ca), beside(ca))
	}

	if ca := paths["ca"]; ca != "" {
		paths["caKey"] = cmp.Or(m.keyOf(ca), beside(ca))
		proxy := cmp.Or(m.frontProxyCA(), layout.Pair{Cert: ca, Key: paths["caKey"]})
		paths["frontProxyCA"] = proxy.Cert
		paths["frontProxyCAKey"] = proxy.Key
	}
	return paths
}

func (h Host) certText(path string) []byte {
	cert, _ := lists.Find(h.Certs, func(c Certificate) bool { return c.Path == path })
	return cert.text
}

// localCAKey records the key that the user has named, unless a host has it.
func (m *maker) localCAKey() {
	ca := m.first.paths()["ca"]
	if m.CAKeyFile == "" || m.keyOf(ca) != "" {
		return
	}

	text := m.first.certText(ca)
	if text == nil {
		m.refuse("%s was not found on %s", ca, m.first.Name)
		return
	}
	if _, matches := pki.KeyOf(m.CAKey, [][]byte{text}); !matches {
		m.refuse("%s does not contain the key for %s", m.CAKeyFile, ca)
		return
	}
	m.file.Spec.PKI.CAKeyFile = m.CAKeyFile
}

// keyOf returns the path of a CA's key on a control plane node or an etcd member, or "".
func (m *maker) keyOf(cert string) string {
	for _, h := range m.Hosts {
		at := keysBeside(cert)
		if h.flag("kube-controller-manager", "cluster-signing-cert-file") == cert {
			at = append(at, h.flag("kube-controller-manager", "cluster-signing-key-file"))
		}
		for _, k := range h.Keys {
			if (h.runs(model.APIServer) || h.runs(model.Etcd)) && slices.Contains(at, k.Path) {
				return k.Path
			}
		}
	}
	return ""
}

// certificates records the certificates that components present, with their keys. If those have expired, it adds the expired ones of other
// services, such as flanneld, without which no pod may start. Users' certificates are left out.
func (m *maker) certificates() {
	m.file.Spec.Adopted.Certificates = map[string]string{}
	expired := m.Expired()
	for _, h := range m.Hosts {
		maps.Copy(m.file.Spec.Adopted.Certificates, h.uses.Renewable())
		if expired {
			maps.Copy(m.file.Spec.Adopted.Certificates, h.uses.ExpiredOfOthers(h.now))
		}
	}
}
