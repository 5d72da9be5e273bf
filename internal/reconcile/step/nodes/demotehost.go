package nodes

import (
	"context"
	_ "embed"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed demote.sh
var demoteText string

// Do implements step.Action.
func (s StopControlPlane) Do(ctx context.Context, e remote.Env) error {
	if err := checkDemotion(ctx, e); err != nil {
		return err
	}
	for _, c := range []model.Component{model.KubeProxy, model.Kubelet} {
		if err := leaveOwnServer(ctx, e, c); err != nil {
			return err
		}
	}
	return demoteHost(ctx, e, "stop", nil)
}

// checkDemotion fails before anything is stopped, if the search for keys is incomplete or kube-proxy would lose the API.
func checkDemotion(ctx context.Context, e remote.Env) error {
	if e.Inventory().Incomplete {
		return host.Errorf(e.Host.Name(), "%w; apply again", inventory.ErrIncomplete)
	}
	if !e.Have.Origins.Cloned(model.KubeProxy) || e.Goal.Host(e.ID()).Services[model.KubeProxy] == nil {
		return nil
	}

	u, err := remote.ReadUnit(ctx, e.Host, e.Goal.Layout.Service(model.KubeProxy), model.KubeProxy)
	if err != nil {
		return err
	}
	if server := u.Flags().One("master"); isOwnServer(e, server) {
		return host.Errorf(e.Host.Name(), "kube-proxy has --master=%s; point it to https://%s, restart it, and apply again", server,
			e.Goal.Base.Endpoint())
	}
	return nil
}

// leaveOwnServer points the kubeconfigs of a unit to the endpoint, if they have the host's own API server.
func leaveOwnServer(ctx context.Context, e remote.Env, c model.Component) error {
	paths := e.Inventory().Components[c].Paths(isKubeconfig)
	found, _, err := remote.Gather(ctx, e.Host, paths)
	if err != nil {
		return err
	}

	var files []host.File
	for _, path := range paths {
		f := found[path].At(path)
		server, err := kubeconfig.Server(f.Content)
		if err != nil {
			return host.Errorf(e.Host.Name(), "%s: %w", path, err)
		}
		if !isOwnServer(e, server) {
			continue
		}

		if edit.ServerURL(server).Scheme == "http" {
			return host.Errorf(e.Host.Name(), "%s has the insecure port %s; give it credentials for https://%s, restart %s, and apply again",
				path, server, e.Goal.Base.Endpoint(), c)
		}
		if f.Content, err = kubeconfig.SetServer(f.Content, "https://"+e.Goal.Base.Endpoint()); err != nil {
			return host.Errorf(e.Host.Name(), "%s: %w", path, err)
		}
		files = append(files, f)
	}

	inUse := kubeconfigsInUse(e.Inventory().Components[c])
	if slices.ContainsFunc(files, func(f host.File) bool { return slices.Contains(inUse, f.Path) }) {
		return remote.Exchange(ctx, e, files, []string{e.Goal.Layout.Service(c)})
	}
	return remote.Write(ctx, e, files)
}

func isKubeconfig(f inventory.File) bool { return f.Kubeconfig != nil }

// kubeconfigsInUse leaves out a bootstrap kubeconfig, which needs no restart, unless both flags name that file.
func kubeconfigsInUse(unit inventory.Service) []string {
	all := unit.Paths(isKubeconfig)
	bootstrap := unit.Paths(func(f inventory.File) bool { return f.Bootstrap })

	if others := lists.Without(all, bootstrap); len(others) > 0 {
		return others
	}
	return all
}

func isOwnServer(e remote.Env, server string) bool {
	u := edit.ServerURL(server)
	if u.Host == "" || u.Host == e.Goal.Base.Endpoint() {
		return false
	}

	isServerPort := u.Port() == e.Goal.Layout.APIServer.Port || u.Scheme == "http" // old API servers have an insecure port
	return isServerPort && (inspect.Loopback(u.Hostname()) || e.At(u.String()) == e.ID())
}

// Do implements step.Action. The Node changes after the keys are gone, because pods may then be scheduled on it.
func (s RemoveControlPlane) Do(ctx context.Context, e remote.Env) error {
	api, err := e.API(ctx)
	if err != nil {
		return err
	}
	mustGo, err := s.clean.toDestroy(ctx, e)
	if err != nil {
		return err
	}
	if err := demoteHost(ctx, e, "clean", mustGo); err != nil {
		return err
	}

	if err := remote.SetAPIEndpoint(ctx, e, api, e.Host.Name(), ""); err != nil {
		return err
	}
	if err := api.MakeWorker(ctx, e.Host.Name()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_, err = remote.Sh(ctx, e, "finish the change of role", `rm -f "$1"`, e.Goal.Layout.Own.Demotion())
	return err
}

func demoteHost(ctx context.Context, e remote.Env, mode string, mustGo []string) error {
	if e.Inventory().Incomplete {
		return host.Errorf(e.Host.Name(), "%w; apply again", inventory.ErrIncomplete)
	}

	at := e.Goal.LayoutOn(e.ID())
	swept, err := runCleanup(ctx, e.Host, at, demoteScript(at, e.Inventory()), e.Goal.Want.Name, mode, mustGo)
	swept.report(e, mustGo)
	return err
}

func demoteScript(at layout.Layout, inv inventory.Inventory) string {
	for _, c := range []model.Component{model.Kubelet, model.KubeProxy, model.Nginx} {
		inv.UsedElsewhere = slices.Concat(inv.UsedElsewhere, inv.Components[c].Paths(inventory.File.IsSecret))
	}

	var units, pods []string
	for _, c := range append(slices.Clone(servers), model.Etcd) {
		if at.Origins.Cloned(c) {
			units = append(units, at.Unit(c))
		} else if at.Origins[c].Pod() {
			pods = append(pods, at.Unit(c))
		}
	}

	names := "leaving_units='" + strings.Join(units, " ") + "' leaving_pods='" + strings.Join(pods, " ") + "'\n"
	functions := timer.Script + run.KubeVIPScript + cleanOthersText + cleanKeysText + cleanSharedText
	return secretVariables(inv) + names + service.Script(at, functions+strings.Replace(demoteText, "@FENCE@\n", DropFenceUnit, 1))
}
