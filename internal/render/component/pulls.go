package component

import (
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/containerd"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

// pullSettings returns containerd's files and unit lines for spec.imagePulls.
func pullSettings(in Inputs) (files []service.File, lines []string) {
	p, at := in.Spec.ImagePulls, in.Layout.Containerd
	if p == nil {
		return nil, nil
	}
	add := func(to, text string, cold bool) {
		text = "# Written by quorate; changes are overwritten.\n" + text
		files = append(files, service.File{File: host.File{Path: to, Content: []byte(text)}, Cold: cold})
	}
	for _, name := range slices.Sorted(maps.Keys(p.Mirrors)) { // only the stamp reveals that a registry was removed, so these are not cold
		add(path.Join(at.Registries, name, containerd.HostsFile), containerd.MirrorHosts(p.Mirrors[name]), false)
	}
	if p.Proxy == "" {
		return files, nil
	}
	// The file overrides the unit's NO_PROXY. Only it lists the nodes, so that adding one does not restart containerd on the others.
	add(at.NoProxy(), "NO_PROXY="+in.NoProxy(p.NoProxy...)+"\n", true)
	in.Nodes = nil
	return files, []string{edit.Environment("HTTP_PROXY", p.Proxy), edit.Environment("HTTPS_PROXY", p.Proxy),
		edit.Environment("NO_PROXY", in.NoProxy(p.NoProxy...)), "EnvironmentFile=-" + at.NoProxy()}
}

// NoProxy completes a NO_PROXY list with the cluster's own names and addresses. CNI plugins inherit it from containerd, and call the API.
func (c Inputs) NoProxy(entries ...string) string {
	n := c.Spec.Network
	endpoint, _, _ := net.SplitHostPort(c.Endpoint())
	own := []string{"localhost", layout.Loopback, layout.Loopback6, n.PodCIDR, n.ServiceCIDR, ".svc", "." + n.DNSDomain, endpoint,
		c.Spec.VIPAddress()}
	for _, node := range c.Nodes {
		own = append(own, node.Name, node.Addresses())
	}
	all := strings.Split(strings.Join(slices.Concat(entries, own), ","), ",")
	return strings.Join(lists.Add(nil, lists.Without(all, []string{""})...), ",")
}
