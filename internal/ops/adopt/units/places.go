package units

import (
	"cmp"
	"maps"
	"path"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
)

// at returns a host's paths, ports and unit names, keyed as in the cluster file. It omits components that the host does not run.
func (h Host) at() (paths, ports, units map[string]string) {
	paths, ports, units = map[string]string{}, map[string]string{}, map[string]string{}
	for _, v := range components() {
		if h.runs(v) {
			s, _ := h.Service(h.program(v))
			units[v.String()] = s.Unit
		}
	}
	if h.runs(model.Nginx) {
		paths["loadBalancer"] = h.nginx().Path
	}
	if at := h.flag("kubelet", "kubeconfig"); at != "" {
		paths["kubeletKubeconfig"] = at
	}
	if !h.runs(model.APIServer) {
		return paths, ports, units
	}
	api := func(name string) string { return h.flag("kube-apiserver", name) }
	etcdCA := cmp.Or(h.flag("etcd", "trusted-ca-file"), api("etcd-cafile"), api("client-ca-file")) // without TLS, any will do
	for key, to := range map[string]string{"ca": api("client-ca-file"), "etcdCA": etcdCA,
		"serviceAccountKey": h.signingKey(), "serviceAccountPublicKey": h.publicKey,
		"etcdClient": h.etcdClient().Cert, "etcdClientKey": h.etcdClient().Key,
		"apiClient":    cmp.Or(api("kubelet-client-certificate"), api("tls-cert-file")),
		"apiClientKey": cmp.Or(api("kubelet-client-key"), api("tls-private-key-file")),
		"etcdData":     h.etcdData(), "etcdLog": h.flag("etcd", "wal-dir")} {
		if to != "" {
			paths[key] = path.Clean(to)
		}
	}
	ports["apiServer"] = cmp.Or(api("secure-port"), "6443")
	ports["etcdClient"] = h.etcdClientURL().Port()
	ports["etcdPeer"] = h.etcdPeerURL().Port()
	return paths, ports, units
}

// places records the paths, ports and unit names that differ from the defaults. The file has one value for all hosts, so the hosts must
// agree.
func (m *maker) places() {
	paths, ports, units := m.first.at()
	for _, h := range m.Hosts {
		p, o, u := h.at()
		for _, pair := range [][2]map[string]string{{paths, p}, {ports, o}, {units, u}} {
			for _, key := range slices.Sorted(maps.Keys(pair[1])) {
				switch has, known := pair[0][key]; {
				case !known:
					pair[0][key] = pair[1][key]
				case has != pair[1][key]:
					m.refuse("%s is %s on %s but %s on %s, and the file only supports one value for all hosts",
						key, has, m.first.Name, pair[1][key], h.Name)
				}
			}
		}
	}
	for _, need := range []string{"ca", "etcdCA", "serviceAccountKey", "serviceAccountPublicKey", "etcdClient", "etcdClientKey", "apiClient",
		"apiClientKey", "etcdData"} {
		if paths[need] == "" {
			m.refuse("%s could not be determined from the flags of etcd and the API server", need)
		}
	}
	pki := path.Dir(paths["ca"])
	at, a := usual(pki), m.file.Spec.Adopted
	a.Paths, a.Ports, a.Units = map[string]string{}, map[string]string{}, map[string]string{}
	if pki != usual("").PKI.Dir {
		a.Paths["pki"] = pki
	}
	for key, is := range paths {
		if at.Path(key) != is {
			a.Paths[key] = is
		}
	}
	for key, is := range ports {
		if is != map[string]string{"apiServer": at.APIServer.Port, "etcdClient": at.Etcd.ClientPort, "etcdPeer": at.Etcd.PeerPort}[key] {
			a.Ports[key] = is
		}
	}
	for _, v := range components() {
		if is := units[v.String()]; is != "" && is != at.Unit(v) {
			a.Units[v.String()] = is
		}
	}
}

// authorities finds the CA keys. quorate needs them to issue itself a client certificate whenever it queries etcd or the API.
func (m *maker) authorities() {
	paths, _, _ := m.first.at()
	a := m.file.Spec.Adopted
	ca := m.keyOf(paths["ca"])
	if ca == "" && m.CAKeyFile != "" {
		i := slices.IndexFunc(m.first.Certs, func(c Certificate) bool { return c.Path == paths["ca"] })
		if i < 0 {
			m.refuse("%s was not found on %s", paths["ca"], m.first.Name)
			return
		}
		if _, is := pki.KeyOf(m.CAKey, [][]byte{m.first.Certs[i].text}); !is {
			m.refuse("%s does not contain the key for %s", m.CAKeyFile, paths["ca"])
			return
		}
		ca, m.file.Spec.PKI.CAKeyFile = beside(paths["ca"]), m.CAKeyFile
	}
	if ca == "" {
		m.refuse("the key for %s is not on any control plane node, and without it quorate cannot query the API or etcd: "+
			"if it is on this machine, specify it with --ca-key; otherwise put it next to the certificate on one of them (%s, mode 600), run "+
			"adopt again, and leave it there",
			paths["ca"], beside(paths["ca"]))
		return
	}
	etcd := m.keyOf(paths["etcdCA"])
	if paths["etcdCA"] == paths["ca"] {
		etcd = ca
	}
	if etcd == "" {
		m.refuse("the key for %s is not on any control plane node, and without it quorate cannot query etcd: "+
			"put it next to the certificate on one of them (%s, mode 600), run adopt again, and "+
			"leave it there", paths["etcdCA"], beside(paths["etcdCA"]))
		return
	}
	// Nothing is issued from the aggregation layer's CA, whose key is rarely kept, so the cluster CA stands in for it.
	for key, is := range map[string]string{"caKey": ca, "etcdCA": paths["etcdCA"], "etcdCAKey": etcd, "frontProxyCA": paths["ca"],
		"frontProxyCAKey": ca} {
		a.Paths[key] = is
	}
}

// keyOf returns the path of a CA's key on a control plane node, or "".
func (m *maker) keyOf(cert string) string {
	for _, h := range m.Hosts {
		at := keysBeside(cert)
		if h.flag("kube-controller-manager", "cluster-signing-cert-file") == cert {
			at = append(at, h.flag("kube-controller-manager", "cluster-signing-key-file"))
		}
		for _, k := range h.Keys {
			if h.runs(model.APIServer) && slices.Contains(at, k.Path) {
				return k.Path
			}
		}
	}
	return ""
}

// certificates records the certificates that components present, with their keys. Users' certificates are left out.
func (m *maker) certificates() {
	m.file.Spec.Adopted.Certificates = map[string]string{}
	for _, h := range m.Hosts {
		maps.Copy(m.file.Spec.Adopted.Certificates, h.uses.Renewable())
	}
}
