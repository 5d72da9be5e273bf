package refs

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/observe"
)

//go:embed look.sh
var lookText string

// kinds maps the labels that look.sh prints to kinds.
var kinds = map[string]Kind{"balancer": LoadBalancer, "unit": Unit, "manifest": Manifest, "hosts": HostsFile, "cron": Cron, "cni": CNI,
	"settings": Settings, "script": Script, "kubeadm": Kubeadm}

// OnHosts searches the hosts concurrently. notChecked describes what could not be searched.
func (c Cluster) OnHosts(ctx context.Context, hosts []host.Host, ob *observe.Observation) (out []Mention, notChecked []string) {
	var mu sync.Mutex
	omitted := map[string][]string{}
	host.Each(hosts, func(_ int, h host.Host) {
		id := model.HostID(h.Name())
		seen, not, err := c.searchHost(ctx, h, ob.Goal.LayoutOn(id), ob.Facts[id].Inventory, "")
		mu.Lock()
		defer mu.Unlock()
		out = append(out, seen...)
		if err != nil {
			not = append(not, err.Error())
		}
		omitted[h.Name()] = not
	})

	for _, name := range slices.Sorted(maps.Keys(omitted)) {
		notChecked = append(notChecked, omitted[name]...)
	}
	return out, notChecked
}

// searchHost searches one host. root is a prefix for system paths, which tests use.
func (c Cluster) searchHost(ctx context.Context, h host.Host, at layout.Layout, inv inventory.Inventory,
	root string) (out []Mention, notChecked []string, err error) {
	gone := strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(c.Gone)), func(s string) bool { return !plainName.MatchString(s) }), " ")
	a, err := host.Inspect(ctx, h, host.Script{What: "search for stale references",
		Text: fmt.Sprintf("GONE='%s' ROOT='%s'\n", gone, root) + inventoryVariables(inv) + at.Script(service.Redact+lookText)})
	if err != nil {
		return nil, nil, err
	}
	for _, name := range a.Names() {
		body, _ := a.Part(name)
		kind, path, _ := strings.Cut(name, " ")
		m := Mention{Host: h.Name(), Place: path}
		switch kind {
		case "words":
			seen, cut := words(h.Name(), string(body))
			if out = append(out, seen...); cut {
				notChecked = append(notChecked, h.Name()+": its files contain more addresses than are checked")
			}
		case "kubeconfig":
			m.Kind = Kubeconfig
			seen, err := c.servers(body, m)
			if out = append(out, seen...); err != nil {
				notChecked = append(notChecked, fmt.Sprintf("%s: %s cannot be read as a kubeconfig", h.Name(), path))
			}
		case "certificate":
			m.Kind = Certificate
			out = append(out, c.certified(body, m)...)
		}
	}
	return out, notChecked, nil
}

// inventoryVariables lists the kubeconfigs and other settings that the host's services use, wherever they are.
func inventoryVariables(inv inventory.Inventory) string {
	var kubeconfigs, settings []string
	for _, s := range inv.Services() {
		for _, f := range s.Files {
			switch {
			case !inventory.IsPlain(f.Path):
			case f.Kubeconfig != nil:
				kubeconfigs = append(kubeconfigs, f.Path)
			case f.HasSettings():
				settings = append(settings, f.Path)
			}
		}
	}
	return fmt.Sprintf("KUBECONFIGS='%s' SETTINGS='%s'\n", strings.Join(kubeconfigs, " "), strings.Join(settings, " "))
}

// words parses the output of look.sh. cutShort is true if it was truncated.
func words(hostName, text string) (out []Mention, cutShort bool) {
	for l := range strings.Lines(text) {
		f := strings.SplitN(strings.TrimSuffix(l, "\n"), "\t", 4)
		if len(f) != 4 {
			cutShort = cutShort || f[0] == "more"
			continue
		}
		m := Mention{Host: hostName, Kind: kinds[f[0]], Place: f[3]}
		m.Line, _ = strconv.Atoi(f[1])
		m.Name, m.Port = cut(f[2])
		if m.Kind != "" {
			out = append(out, m)
		}
	}
	return out, cutShort
}

// certified returns the SANs of the first certificate in a file, unless that is a CA. An IP address there must belong to a host, whereas
// a DNS name may be anything.
func (c Cluster) certified(text []byte, at Mention) (out []Mention) {
	cert, err := pki.First(text)
	if err != nil || pki.IsCA(cert) {
		return nil
	}
	for _, ip := range cert.IPAddresses {
		m := at
		m.Name, m.Certain = ip.String(), true
		out = append(out, m)
	}
	for _, name := range cert.DNSNames {
		m := at
		if m.Name = name; c.counts(name) {
			out = append(out, m)
		}
	}
	return out
}

func sameCA(text, der []byte) bool {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) { // two during a rotation
		if bytes.Equal(block.Bytes, der) {
			return true
		}
	}
	return false
}
