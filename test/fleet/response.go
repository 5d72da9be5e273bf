// Package fleet simulates a large cluster on one machine. Its workers run a real sshd, but no kubelet: they replay one real worker's
// response to an inspection, adapted to their own name, address, files and certificates.
package fleet

import (
	"crypto/md5"
	"fmt"
	"maps"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// Response is the output of an inspection, by section.
type Response map[string]string

// Goal returns the goal of a file that has more workers than the observed cluster. The additional workers get the traits of the host
// template.
func Goal(ob *observe.Observation, file *spec.Cluster, template model.HostID) (*goal.Goal, error) {
	traits := observe.Traits(ob.Goal.File, ob.Facts, ob.API.Nodes)
	like := traits[template]
	like.PodCIDR, like.NodePodCIDR = "", ""
	for _, h := range file.Spec.Hosts {
		if _, observed := traits[model.HostID(h.Name)]; !observed {
			traits[model.HostID(h.Name)] = like
		}
	}
	return goal.Build(file, ob.Goal.Artifacts, traits)
}

// Adapt turns the response of a host that has reached the goal from into that of a host that has reached the goal to.
func (r Response) Adapt(from, to *goal.Host, keys pki.Shared, now time.Time) (Response, error) {
	network := func(h *goal.Host) string { return strings.TrimSuffix(h.Node.PodCIDR, "0/24") }
	pairs := []string{from.System.HostsBlock, to.System.HostsBlock, "=" + from.Node.Name + " ", "=" + to.Node.Name + " ",
		network(from), network(to)}
	for _, end := range []string{"/", ":", " ", "\n"} {
		pairs = append(pairs, from.Node.Address+end, to.Node.Address+end)
	}
	var files []string // they come first, because they contain the shorter strings
	for v, old := range from.Services {
		if old == nil {
			continue
		}
		files = append(files, old.Stamp(), to.Services[v].Stamp())
		rendered := to.Services[v].Rendered()
		for i, f := range old.Rendered() {
			files = append(files, string(f.Content), string(rendered[i].Content), host.Sum(f.Content), host.Sum(rendered[i].Content))
		}
	}
	replacer, out := strings.NewReplacer(append(files, pairs...)...), maps.Clone(r)
	for name, text := range r {
		out[name] = replacer.Replace(text)
	}
	if from.Node.Name == to.Node.Name {
		return out, nil
	}
	out["machine-id"] = fmt.Sprintf("%x\n", md5.Sum([]byte(to.Node.Name)))
	certs := map[string]pki.Cert{"kubelet": {Name: "kubelet", Issuer: pki.KubernetesCA, CommonName: "system:node:" + to.Node.Name,
		Organizations: []string{"system:nodes"}, Client: true}}
	for _, c := range to.Certs {
		certs["file "+c.Path] = c
	}
	for section, c := range certs {
		pem, _, err := pki.Issue(keys, c, now)
		if err != nil {
			return nil, err
		}
		out[section] = string(pem)
	}
	return out, nil
}
