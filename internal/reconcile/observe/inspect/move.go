package inspect

import (
	"cmp"
	"crypto/x509"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Move holds the facts from which a changed address is detected.
type Move struct {
	Flags     map[string][]string // the addresses in the flags node-ip, advertise-address and listen-peer-urls of the host's files
	Recorded  []string            // the previous and new addresses in its record of a move
	BegunFor  string              // the new address for which that move has begun, or ""
	Restarted bool                // that record says that kube-proxy and the network plugin have restarted
	Finished  bool                // it says that the move was finished while the host still had its previous addresses
	Redirect  model.Redirect
	// RedirectSource is the address that the host had when the redirect was added.
	RedirectSource string
}

// peerFlag is also read from an adopted etcd unit, which may have it in an environment file.
const peerFlag = "initial-advertise-peer-urls"

var (
	// addressFlag matches in an excerpt of a unit, an environment file or a manifest. The value may be the next word or list item.
	addressFlag = regexp.MustCompile(`--(node[-_]ip|advertise[-_]address|listen-peer-urls)(?:=|["']?[\s,\\]+(?:-\s+)?)["']?` +
		`((?:\[[\w:.]+\]|,?\w|[:/.-])+)`)
	comment  = regexp.MustCompile(`(?m)(^|\s)#.*|^\s*;.*`)
	recorded = regexp.MustCompile(`^(?:from|to) (\S+)`)
	begun    = regexp.MustCompile(`^begun (\S+)`)
)

func readMove(frames map[string]string, etcdUnit edit.Flags) Move {
	m := Move{Flags: map[string][]string{}, Recorded: IPs(cut(recorded, frames["move"])), BegunFor: first(cut(begun, frames["move"]))}
	for _, flag := range addressFlag.FindAllStringSubmatch(comment.ReplaceAllString(frames["addressed"], ""), -1) {
		name := strings.ReplaceAll(flag[1], "_", "-")
		for value := range strings.SplitSeq(flag[2], ",") {
			if strings.Contains(value, "://") {
				value = etcd.HostOf(value)
			}
			m.Flags[name] = append(m.Flags[name], IPs([]string{value})...)
		}
	}
	if peers := IPs(lists.Map(etcdUnit.List(peerFlag), etcd.HostOf)); len(peers) > 0 {
		m.Flags[peerFlag] = peers
	}
	m.Restarted, m.Finished = slices.Contains(Lines(frames["move"]), "restarted"), slices.Contains(Lines(frames["move"]), "finished")
	m.Redirect = model.Redirect{Added: frames["redirect"] != "", Rules: model.SetOf(etcd.ReadRedirect(frames["redirect"])...)}
	m.RedirectSource = etcd.RedirectSource(frames["redirect"])
	return m
}

// IPs returns those of the words that can be a host's IP address, in canonical form.
func IPs(words []string) (out []string) {
	for _, w := range words {
		if a, err := netip.ParseAddr(w); err == nil && a.Zone() == "" && !a.IsLoopback() && !a.IsUnspecified() {
			out = append(out, a.String())
		}
	}
	return out
}

// SameFamily returns the addresses that have the IP family of another one.
func SameFamily(addresses []string, as string) []string {
	return lists.Where(addresses, func(a string) bool { return strings.Contains(a, ":") == strings.Contains(as, ":") })
}

// Previous returns the addresses other than the given one that the host is configured for, or was when its move began. An adopted kubelet
// or API server may use another of the host's addresses on purpose, so theirs counts only once the host has lost it.
func (f Facts) Previous(address string) []string {
	all := slices.Clone(f.Move.Recorded)
	for flag, values := range f.Move.Flags {
		if !slices.Contains(values, address) {
			ofEtcd := flag == "listen-peer-urls" || flag == peerFlag
			all = append(all, lists.Where(values, func(a string) bool { return ofEtcd || f.Ours() || !f.Has(a) })...)
		}
	}
	return f.ToLeave(address, all)
}

// ToLeave returns those of the candidates that a move to an address has yet to leave. Once a move is finished, nothing remains to be done
// about a previous address until the host loses it.
func (f Facts) ToLeave(address string, candidates []string) []string {
	return lists.Set(lists.Where(SameFamily(candidates, address), func(a string) bool {
		return a != address && !(f.Moved(address) && f.Has(a))
	}))
}

// Moved reports whether the host has moved to an address while it still had its previous one.
func (f Facts) Moved(address string) bool { return f.Move.Finished && f.Move.BegunFor == address }

// NodeName returns the name in the kubelet's client certificate, or "" if it has none.
func (f Facts) NodeName() string { return nodeName(f.KubeletCert) }

// KubeletName is like NodeName, and also considers a certificate in the kubelet's kubeconfig, which several hosts may share.
func (f Facts) KubeletName() string {
	embedded, _ := pki.First(f.KubeletEmbedded) // nil if there is none
	return cmp.Or(f.NodeName(), nodeName(embedded))
}

func nodeName(cert *x509.Certificate) string {
	if cert == nil {
		return ""
	}
	if name, is := strings.CutPrefix(cert.Subject.CommonName, "system:node:"); is {
		return name
	}
	return ""
}
