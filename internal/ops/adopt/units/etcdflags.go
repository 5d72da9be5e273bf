package units

import (
	"cmp"
	"context"
	"net/url"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// etcd's own defaults.
const (
	defaultClientURL = "http://localhost:2379"
	defaultPeerURL   = "http://localhost:2380"
)

// readEtcdConfigs reads the --config-file of each etcd, unless it came with the files of the unit.
func (h *Host) readEtcdConfigs(ctx context.Context, from host.Host) {
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()

	for i, s := range h.Services {
		path := s.Flag("config-file")
		if !isEtcd(s) || !s.flags.LacksConfigFile() {
			continue
		}

		text, err := from.ReadFile(ctx, path)
		if err == nil {
			h.Services[i].flags, err = edit.EtcdConfigFlags(edit.File{Path: path, Text: string(text)})
		}
		if err != nil {
			h.Problem = "read " + path + ": " + host.Reason(err, from.Name())
		}
	}
}

func (h Host) etcdClientURL() *url.URL {
	return preferredURL(cmp.Or(h.flag("etcd", "advertise-client-urls"), defaultClientURL))
}

func (h Host) etcdPeerURL() *url.URL {
	return preferredURL(cmp.Or(h.flag("etcd", "initial-advertise-peer-urls"), h.flag("etcd", "listen-peer-urls"), defaultPeerURL))
}

// preferredURL returns the first URL in a list that is not on loopback, or else the last.
func preferredURL(list string) *url.URL {
	best := &url.URL{}
	for text := range strings.SplitSeq(list, ",") {
		if u, err := url.Parse(text); err == nil && (best.Host == "" || etcd.OnLoopback(best.String())) {
			best = u
		}
	}
	return best
}

// etcdData returns "" if the member's flags are not known.
func (h Host) etcdData() string {
	s, ok := h.Service("etcd")
	if !ok || s.Problem != "" {
		return ""
	}
	return edit.Resolve(s.dir, cmp.Or(s.Flag("data-dir"), cmp.Or(s.Flag("name"), "default")+".etcd"))
}

// etcdClient returns the certificate with which the host queries its member. If the API server has none for that, another stands in.
func (h Host) etcdClient() layout.Pair {
	api, _ := h.Service("kube-apiserver")
	member, _ := h.Service("etcd")
	return cmp.Or(
		layout.Pair{Cert: api.Flag("etcd-certfile"), Key: api.Flag("etcd-keyfile")},
		layout.Pair{Cert: member.Flag("cert-file"), Key: member.Flag("key-file")},
		layout.Pair{Cert: api.Flag("kubelet-client-certificate"), Key: api.Flag("kubelet-client-key")},
		layout.Pair{Cert: api.Flag("tls-cert-file"), Key: api.Flag("tls-private-key-file")})
}

var plainURL = regexp.MustCompile(`^https?://[][A-Za-z0-9.:-]+$`)

// etcdRequest returns the arguments of etcd.V2Function for the host's member, or nil.
func (h Host) etcdRequest() []string {
	at, client := h.etcdClientURL().String(), h.etcdClient()
	if !h.runs(model.Etcd) || !plainURL.MatchString(at) || !plainPath.MatchString(client.Cert+client.Key) {
		return nil
	}
	return []string{at, client.Cert, client.Key}
}

// etcdListeners records how etcd is reached.
func (m *maker) etcdListeners() {
	a := m.file.Spec.Adopted
	record := func(whom string, u *url.URL) {
		if u.Scheme == "http" {
			a.EtcdWithoutTLS = append(a.EtcdWithoutTLS, whom)
		}
		if etcd.OnLoopback(u.String()) {
			a.EtcdOnLoopback = append(a.EtcdOnLoopback, whom)
		}
	}

	member, _ := lists.Find(m.Hosts, func(h Host) bool { return h.runs(model.Etcd) })
	record(spec.EtcdClients, member.etcdClientURL())
	record(spec.EtcdPeers, member.etcdPeerURL())
}
