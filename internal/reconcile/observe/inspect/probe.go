package inspect

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeletconfig"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// askName sends a request to the host's API server, using the endpoint's name.
const askName = `! is_up $UNIT_API_SERVER || request_named name 3 $AT_CA_CERT "$at_api:$PORT_API_SERVER" "https://$ENDPOINT/"`

//go:embed probe.sh
var probeText string

// scripts has the result of script for each layout, of which a cluster has one or two.
var scripts sync.Map

// script is the result of render without its comments.
func script(at layout.Layout) string {
	once, _ := scripts.LoadOrStore(fmt.Sprint(at), sync.OnceValue(func() string { return commentLines.ReplaceAllString(render(at), "") }))
	return once.(func() string)()
}

// commentLines are a quarter of the script, which is sent to every host.
var commentLines = regexp.MustCompile(`(?m)^\t*# .*\n`)

// render returns the probe, including the part from package service. Its output is buffered, because a hundred small writes would keep
// sshd busy.
func render(at layout.Layout) string {
	services := component.EtcdDefinition(at) + service.Where(at) + service.ProbeScript(component.Watched(at), askName)
	text := strings.Replace(probeText, "# @SERVICES@\n", services, 1)
	text = strings.Replace(text, "# @OVERRIDES@\n", service.OverridesScript+packageText+kubeletFilesText+kubeletSettingsText, 1)
	text = strings.Replace(text, "@ROTATION@", component.HAProxyServers(at), 1)
	text = strings.Replace(text, "@IMAGES@", component.ListImages(at), 1)
	if at.Origins.Adopted() {
		text = inventory.Script(at) + text
	}
	text = host.OldHost + service.DigestScript + service.DockerSocket + service.Redact + text
	return at.Script("probe() {\n" + text + "\n}\noutput=$(probe)\nprintf '%s\\n' \"$output\"\n")
}

// probeFactor times the slowest control plane node's response time is how long any host may make no progress.
const probeFactor = 8

// Limit returns how long a probe may make no progress, given the slowest response time so far, or zero if no host has responded. A host
// that exceeds it is unknown, which counts as down.
func Limit(slowest time.Duration) time.Duration {
	if slowest == 0 {
		return limits.SlowProbe
	}
	return min(max(limits.Probe, probeFactor*slowest), limits.SlowProbe)
}

type noCache struct{}

// WithoutCache returns a context in which Probe does not cache digests. It then writes nothing on a host that quorate has not changed.
func WithoutCache(ctx context.Context) context.Context {
	return context.WithValue(ctx, noCache{}, true)
}

// Probe inspects one host in a single round trip. It gives up once the script has made no progress for the length of the limit.
func Probe(ctx context.Context, h host.Host, g *goal.Goal, id model.HostID, limit time.Duration) Facts {
	if h := g.Host(id); h.Origin == model.Elsewhere {
		return unmanagedEtcdFacts(h)
	}
	ctx, cancel := limits.Idle(ctx, limit)
	defer cancel()
	start, counted := time.Now(), limits.Now()
	at := g.LayoutOn(id)
	vars := preamble(g, id)
	if ctx.Value(noCache{}) != nil {
		vars += "NO_CACHE=yes\n"
	}
	answer, err := host.Query(ctx, h, host.Script{What: "probe", Text: vars + script(at), Secret: true, OutputIsProgress: true})
	if err != nil {
		return Facts{Err: err, Took: limits.Since(counted)}
	}
	f, err := parse(answer, at)
	f.At, f.Took = start, limits.Since(counted)
	if err != nil {
		return Facts{Err: host.Errorf(h.Name(), "read the probe: %w", err), Took: f.Took}
	}
	if at.PKI != g.Layout.PKI { // hosts are compared by the cluster's paths
		layout.CopyToPaths(f.Files, at, g.Layout)
	}
	f.hideUnusedUnits(g, id)
	f.AtEtcd = cmp.Or(g.Host(id).EtcdAt, f.AtEtcd)
	if g.Host(id).Inputs.Proxy == component.AdoptedProxy {
		f.readProxy(at)
	} else if g.Base.Local() && g.File.Spec.Adopted.Units[model.Nginx.String()] != "" {
		f.Services[model.Nginx] = service.State{} // on this host, a unit with the proxy's name has another purpose
	}
	return f
}

// preamble sets the script's host-specific variables. All values are paths and names that quorate generates, without spaces or quotes.
func preamble(g *goal.Goal, id model.HostID) string {
	paths := slices.Collect(maps.Keys(g.Host(id).System.Sums()))
	for _, list := range g.Paths(id) {
		paths = append(paths, list...)
	}
	if list := g.Host(id).CopiedList; list != "" {
		paths = append(paths, list)
	}
	vars := service.ProbeVars(g.Host(id).Services[:])
	vars["ETCDS"], vars["FORMER"] = nil, nil
	if h := g.Host(id); h.Services[model.Etcd] != nil || h.Services[model.APIServer] != nil {
		vars["ETCDS"] = g.EtcdURLs()
	}
	vars["ONCE"] = append(vars["ONCE"], g.Host(id).AllKeyPaths()...)
	vars["ENDPOINT"] = []string{g.Base.Endpoint()}
	for _, e := range g.Base.Former() {
		_, port, _ := net.SplitHostPort(e)
		vars["FORMER"] = append(vars["FORMER"], port)
	}
	for _, at := range []layout.Layout{g.Layout, g.Layout.WithCRIO()} {
		vars["RUNTIMES"] = append(vars["RUNTIMES"], at.Unit(model.Containerd)+":"+at.Containerd.Socket)
	}
	vars["PATHS"] = lists.Set(paths)
	vars["PEMS"] = lists.Map(g.Host(id).Certs, func(c pki.Cert) string { return c.Path + ":" + c.KeyPath })
	vars["KEYS"] = slices.Concat(pki.SharedPaths(g.LayoutOn(id).PKI), []string{g.Layout.Own.ID}, vars["KEYS"])
	mayServe := g.Host(id).Node.ControlPlane || g.Layout.Origins.Adopted() // a worker there may be about to be demoted
	external := mayServe && g.Base.Spec.LoadBalancer.Kind == spec.ExternalBalancer
	if (g.Base.Local() || external) && g.File.Spec.ControlPlaneEndpoint != "" {
		vars["RESOLVE"] = []string{g.File.EndpointHost()}
	}
	if at := g.LayoutOn(id); at.Origins.Cloned(model.Etcd) && strings.HasPrefix(at.Etcd.ClientURL(layout.Loopback), "https:") {
		vars["ETCD_NEEDS_CLIENT"] = []string{"yes"}
	}
	if g.NeedsPackagedRuntime() { // whether this host is a new one may not be known yet
		vars["OLD_KUBELET"] = []string{"yes"}
	}
	if !g.Layout.Origins.Cloned(model.Kubelet) {
		vars["KUBELET_FILES"] = []string{"yes"}
	} else if !g.Layout.PKI.KeyElsewhere {
		vars["ROOT_KUBECONFIG"] = []string{layout.RootKubeconfig}
	}
	if g.Host(id).Services[model.Kubelet].IsAdopted() && kubeletconfig.InFile(g.File) {
		vars["KUBELET_SETTINGS"] = []string{"yes"}
	}
	vars["SYSCTLS"] = slices.Sorted(maps.Keys(g.Host(id).System.Sysctls))
	vars["NEEDS"] = lists.Map(g.NeedsOf(id), func(n goal.Need) string { return n.Command })
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(vars)) {
		fmt.Fprintf(&b, "%s='%s'\n", k, strings.Join(vars[k], " "))
	}
	return b.String()
}
