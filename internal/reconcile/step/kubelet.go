package step

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
)

var kubelet = traits{
	group: nodeAgents,
	ready: Run.kubeletReady,
	fits: func(have, want *model.Host) bool {
		return have.Node.Registered.Is(true) || precond.StandsAlone(have, want)
	},
	wrong: func(have *model.Host) string {
		if !have.Node.Registered.Known() {
			return "not known to be registered"
		}
		return "running, but not registered"
	},
	runs: func(h, want *model.Host) {
		if !throughOthers(h.Via, want.Via) {
			h.Via = want.Via
		}
		if !precond.StandsAlone(h, want) {
			h.Node.Registered = model.Is(true)
		}
	},
	stopped: func(h *model.Host) { h.Via = model.Is(model.Route{}) },
}

// unregistered reports a kubelet that runs as desired, but whose Node does not exist. A kubelet registers only when it starts,
// so after its Node was deleted, or lost in a restore, it has to be restarted.
func unregistered(have, want *model.Host, v model.Component) bool {
	return v == model.Kubelet && have.Runs(v) && model.Same(have.Components[v].Running, want.Components[v].Running) &&
		have.Node.Registered.Is(false) && !precond.StandsAlone(have, want)
}

// throughOthers reports whether a kubelet uses an external load balancer, as desired. Whether it does so by a name, an address or a
// single server is up to the operator.
func throughOthers(is, want model.Known[model.Route]) bool {
	kind := is.Or(model.Route{}).Kind
	return want.Or(model.Route{}).Kind == model.SharedBalancer && (kind == model.SharedBalancer || kind == model.FixedServer)
}

// kubeletReady lets a kubelet that runs its own API server start before any API server responds. It may even start while images are being
// imported, since it has no pods yet.
func (s Run) kubeletReady(c model.Cluster, h model.Host) error {
	if s.Want.Components[model.APIServer].Pod && s.Want.Via.Or(model.Route{}).Kind == model.OwnServer && !precond.HasPods(&h) {
		return precond.ContainerdRuns(h)
	}
	if precond.HasPods(s.Want) {
		return s.RuntimeReady(h)
	}
	return s.nodeReady(c, h)
}

// nodeReady is the precondition of the kubelet and kube-proxy.
func (s Run) nodeReady(c model.Cluster, h model.Host) error {
	if err := s.RuntimeReady(h); err != nil {
		return err
	}
	serving := c.Serving()
	if len(serving) == 0 {
		return precond.NoAPI(c, " yet")
	}
	if !c.Addons["rbac"].Known() || c.Addons["rbac"].Is(model.Installed{}) {
		return errors.New("the RBAC rules for joining nodes are not applied yet")
	}
	way := s.Want.Via.Or(model.Route{})
	switch {
	case way.Kind == model.OwnServer:
		if !slices.Contains(serving, s.ID) {
			return errors.New("its local API server does not respond yet")
		}
	case way.Kind == model.SharedAddress:
		if !c.Reaches(s.ID, way) {
			return errors.New("no load balancer has a responding API server yet")
		}
	case way.Kind != model.LocalBalancer:
		if !way.Backends.Any(serving) {
			return fmt.Errorf("none of the API servers that it should use responds (%s)", way)
		}
		if s.LeavesOurs(&h) {
			return errors.New("the endpoint's name still resolves to a quorate load balancer there")
		}
		return s.OutsideReady(&h)
	case !h.HasLocalLB():
		return errors.New("its node-local load balancer is not running yet")
	case !h.Backends.Or(model.HostSet{}).Any(serving):
		return errors.New("its node-local load balancer has no responding API server")
	}
	if way.Kind == model.LocalBalancer {
		return precond.NamesServed(c, h.Backends.Or(model.HostSet{}), serving)
	}
	return nil
}

// firstCertificate issues a client certificate for a kubelet that has none; the kubelet then rotates it. A bootstrap token would be valid
// for any node name, and a kubelet that starts before its API server could not use it.
func firstCertificate(ctx context.Context, e Env, h *goal.Host) ([]host.File, error) {
	if e.Joined {
		return nil, nil
	}
	first, err := kubeletCertificate(e, h)
	if err != nil {
		return nil, err
	}
	// Kubernetes does not approve requests for serving certificates, and kubectl logs and exec would fail until someone does.
	if h.Inputs.Spec.KubeletConfiguration["serverTLSBootstrap"] == true && len(e.KubeletServing) == 0 {
		serving := pki.KubeletServing(h.Node)
		serving.Algorithm = h.Inputs.Spec.PKI.KeyAlgorithm
		cert, key, err := pki.Issue(*e.Shared, serving, time.Now())
		if err != nil {
			return nil, err
		}
		if err := writeKubeletServing(ctx, e, cert, key); err != nil {
			return nil, err
		}
	}
	return []host.File{first}, linkKubeletCertificate(ctx, e, first, e.Goal.Layout.Kubelet.ClientPEM)
}

// reissueKubelet replaces the certificates that a kubelet rotates, if a CA that no longer signs has issued them. A separate step restarts
// the kubelet.
func reissueKubelet(ctx context.Context, e Env, h *goal.Host) error {
	if h.Services[model.Kubelet] == nil {
		return nil
	}
	if err := reissueKubeletServing(ctx, e, h); err != nil || !e.Shared.CA.Replaced(e.KubeletCert) {
		return err
	}
	file, err := kubeletCertificate(e, h)
	if err != nil {
		return err
	}
	if err := write(ctx, e, []host.File{file}); err != nil {
		return err
	}
	return linkKubeletCertificate(ctx, e, file, e.Goal.Layout.Kubelet.ClientPEM)
}

// reissueKubeletServing does so for the serving certificate that it has requested with serverTLSBootstrap. A new request would need
// approval.
func reissueKubeletServing(ctx context.Context, e Env, h *goal.Host) error {
	if !e.Shared.Replaced(e.KubeletServing) {
		return nil
	}
	current := e.Goal.Layout.Kubelet.ServerPEM()
	if err := checkWorkerCerts(*e.Shared, h, map[string]clone.File{current: {Text: e.KubeletServing}}); err != nil {
		return err
	}
	cert, key, err := e.Shared.Like(e.KubeletServing, pki.Same, time.Now())
	if err != nil {
		return err
	}
	return writeKubeletServing(ctx, e, cert, key)
}

func writeKubeletServing(ctx context.Context, e Env, cert, key []byte) error {
	current := e.Goal.Layout.Kubelet.ServerPEM()
	file := host.File{Path: path.Join(path.Dir(current), "kubelet-server-quorate.pem"), Content: slices.Concat(cert, key), Mode: 0o600,
		Secret: true}
	if err := write(ctx, e, []host.File{file}); err != nil {
		return err
	}
	return linkKubeletCertificate(ctx, e, file, current)
}

// kubeletCertificate issues a client certificate for a host's kubelet.
func kubeletCertificate(e Env, h *goal.Host) (host.File, error) {
	if e.Shared == nil {
		return host.File{}, errNoKeys
	}
	const lifetime = 365 * 24 * time.Hour
	cert, key, err := pki.UserClient(*e.Shared, "system:node:"+h.Node.Name, []string{"system:nodes"}, lifetime, time.Now())
	file, _ := component.KubeletClientFiles(e.Goal.Layout.Kubelet, cert, key)
	return file, err
}

// linkKubeletCertificate points one of the kubelet's links for its current certificates to a file.
func linkKubeletCertificate(ctx context.Context, e Env, file host.File, link string) error {
	_, err := sh(ctx, e, "link "+link, `mkdir -p -m 755 "${2%/*}"; ln -sfn "${1##*/}" "$2"`, file.Path, link)
	return err
}
