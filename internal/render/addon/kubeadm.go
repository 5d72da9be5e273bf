package addon

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/render/component"
)

// byKubeadm returns the add-ons of the kubeadm flavour. kubeadm phases upload the configuration, allow joining with a token, and deploy
// kube-proxy and CoreDNS. The RBAC bindings come first, because kubeadm's admin.conf depends on one of them.
func byKubeadm(in component.Inputs) (base []Addon, dns Addon, err error) {
	shared, err := component.KubeadmShared(in)
	if err != nil {
		return nil, dns, err
	}
	proxy, err := component.KubeadmProxy(in)
	if err != nil {
		return nil, dns, err
	}
	base = []Addon{
		{Name: AddonRBAC, Objects: append(bindings(), kubeadmAdmins())},
		{Name: AddonKubeadm, Phases: [][]string{{"upload-config", "all"}, {"bootstrap-token", "--skip-token-print"}}, Of: shared},
		{Name: AddonKubeProxy, Phases: [][]string{{"addon", "kube-proxy"}}, Of: proxy},
	}
	// kubeadm leaves a modified Corefile alone.
	of := []byte(in.ImageCoreDNS)
	for _, f := range in.CoreDNSPatches() {
		of = fmt.Appendf(of, "\n%s\n%s", f.Path, f.Content)
	}
	return base, Addon{Name: AddonCoreDNS, Phases: [][]string{{"addon", "coredns"}}, Of: of}, nil
}

// Phases returns the kubeadm phases that create an add-on, or nil if quorate applies it directly.
func Phases(of component.Inputs, name string) ([][]string, error) {
	addons, err := Addons(of, nil)
	for _, a := range addons {
		if a.Name == name {
			return a.Phases, err
		}
	}
	return nil, err
}

// Note records an add-on's digest after its phases have run.
func Note(ctx context.Context, c *kubeapi.Client, of component.Inputs, name string) error {
	digests, err := Digests(of)
	if err != nil {
		return err
	}
	return c.NoteAddon(ctx, name, digests[name])
}
