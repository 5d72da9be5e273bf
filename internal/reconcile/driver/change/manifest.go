package change

import (
	"context"
	_ "embed"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
)

// GenerateManifest has kubeadm write the manifest of a static pod. In an adopted cluster, it gets the settings of another node's.
func GenerateManifest(ctx context.Context, e remote.Env, r Request, v model.Component) (err error) {
	h := e.Goal.Host(e.ID())
	state, members := etcd.State(""), []topology.Node(nil)
	if v == model.Etcd {
		if state, members, err = InitialCluster(ctx, e, h); err != nil {
			return err
		}
	}
	in := h.Inputs
	in.Patches = in.PatchesOf(v)
	adopted, err := sibling.KubeadmConfig(ctx, e, h, v, &in)
	if err != nil {
		return err
	}
	if uses := r.Want.EtcdVia.Or(model.Route{}).Backends; !uses.IsEmpty() {
		in.EtcdMembers = lists.Where(in.Members, func(n topology.Node) bool { return uses.Has(model.HostID(n.Name)) })
	}
	config, err := component.KubeadmConfig(in, adopted, state, members)
	if err != nil {
		return err
	}
	phase := h.Services[v].Made.Phase
	if len(in.Patches) > 0 {
		phase = slices.Concat(phase, kubeadm.PatchFlags(in.Spec.Kubernetes.Version, in.Layout.Kubelet.Patches))
	}
	if _, err = remote.RunPhases(ctx, e, config, phase); err == nil && needsEdit(h.Services[v]) {
		_, err = EditManifest(ctx, e, h.Services[v])
	}
	return err
}

// needsEdit reports whether kubeadm's manifest may differ from the desired one: it has the image of an emulated version, and older patch
// releases sort the values of a repeated flag (kubeadm#3261). An edit would remove the flags that are not listed in Others.
func needsEdit(svc *service.Service) bool {
	unsorted := func(values string) bool { return !slices.IsSorted(service.Each(values)) }
	return release.Binary(svc.Version) != svc.Version ||
		len(svc.Made.Others) > 0 && slices.ContainsFunc(slices.Collect(maps.Values(svc.Made.Flags)), unsorted)
}

//go:embed readfirst.sh
var readFirstScript string

// EditManifest changes the flags and the image in a component's manifest, if nothing else differs. It reports whether that was enough.
func EditManifest(ctx context.Context, e remote.Env, svc *service.Service) (bool, error) {
	at, from := svc.Path(), []string{svc.Path()}
	if e.Have.At(e.ID()).Move.Begun { // BeginMove has moved it aside
		from = append(from, path.Join(e.Goal.Layout.Own.Stopped, path.Base(at)))
	}
	text, err := remote.Sh(ctx, e, "read the manifest", readFirstScript, from...)
	if err != nil || text == "" {
		return false, err
	}
	text = strings.TrimRight(text, "\n") + "\n" // command output is trimmed
	edited, is := svc.Made.Edit(svc.Name, text)
	if !is || edited == text && len(from) == 1 {
		return is, nil
	}
	return true, remote.Write(ctx, e, []host.File{{Path: at, Content: []byte(edited), Mode: 0o600}})
}
