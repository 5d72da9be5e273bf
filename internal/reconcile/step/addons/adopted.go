package addons

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// EditAddon changes the ConfigMaps of an adopted kubeadm cluster in place, where Addon would run kubeadm's phases.
type EditAddon struct{ Addon }

func (s EditAddon) Need(c model.Cluster) error {
	return cmp.Or(s.Through(c), s.otherEndpoint(c), s.ready(c))
}

// otherEndpoint refuses to replace an adopted cluster's existing endpoint, unless the file keeps it working as a former endpoint.
func (s EditAddon) otherEndpoint(c model.Cluster) error {
	is, known := c.Published.KubeadmConfig.Get()
	if s.Name != addon.AddonKubeadm || !known || is == "" || s.names.Former.Has(is) ||
		!model.Differs(c.Published.KubeadmConfig, s.names.KubeadmConfig) {
		return nil
	}
	return precond.Operator(fmt.Sprintf("the cluster's endpoint is %s, and clients use it: set it as controlPlaneEndpoint to keep it, or "+
		"list it in formerEndpoints so that it keeps working alongside the new one", strings.TrimPrefix(is, "https://")))
}

// retagProxy sets an adopted kube-proxy to the cluster's version.
func retagProxy(ctx context.Context, e remote.Env, c *kubeapi.Client) error {
	image, _, err := c.ProxyImage(ctx)
	if err != nil || image == "" {
		return err
	}
	return c.SetProxyImage(ctx, service.Retagged(image, e.Goal.Base.ImageKubeProxy))
}

// upgradeDNS upgrades an adopted CoreDNS to the version that matches the cluster's.
func upgradeDNS(ctx context.Context, e remote.Env, c *kubeapi.Client) error {
	image := e.Goal.Base.ImageCoreDNS
	is, err := c.FoundDNS(ctx)
	if err != nil || !is.Behind(image) {
		return err
	}
	err = editKubeadm(ctx, c, func(doc *kubeadm.Document) error {
		_, tag := service.SplitImage(image)
		doc.MoveDNSTag(tag)
		return nil
	})
	if err != nil {
		return err
	}
	return c.UpgradeDNS(ctx, is, image)
}

// editKubeadm changes kubeadm's configuration in the cluster.
func editKubeadm(ctx context.Context, c *kubeapi.Client, change func(*kubeadm.Document) error) error {
	return c.EditConfigMap(ctx, "kube-system", "kubeadm-config", "ClusterConfiguration", func(old []byte) ([]byte, error) {
		doc, err := kubeadm.Parse(old)
		if err == nil {
			err = change(doc)
		}
		if err != nil {
			return nil, err
		}
		return doc.Text()
	})
}

// Do writes the file's settings into the adopted ConfigMaps, and leaves the rest of them unchanged. It does not recreate a deleted
// ConfigMap.
func (s EditAddon) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	point := func(namespace, name, key string, server model.Known[string]) error {
		if !server.Known() {
			return nil
		}
		return c.EditConfigMap(ctx, namespace, name, key, func(old []byte) ([]byte, error) { return kubeconfig.SetServer(old, server.Or("")) })
	}
	if s.Name == addon.AddonKubeProxy {
		return point("kube-system", "kube-proxy", "kubeconfig.conf", s.names.KubeProxy)
	}
	if e.Goal.Upgraded { // first, because the version in kubeadm's configuration marks this step as done
		if err := addon.MigrateKubeadm(ctx, c, e.Goal.Artifacts.Versions.Kubernetes); err != nil {
			return err
		}
	}
	err = editKubeadm(ctx, c, func(doc *kubeadm.Document) error {
		if e.Goal.Upgraded || e.Goal.EtcdChanges {
			_, tag := service.SplitImage(e.Goal.Base.ImageEtcd)
			doc.SetVersions(e.Goal.Artifacts.Versions.Kubernetes, tag)
			doc.MoveRegistry(path.Dir(e.Goal.Base.ImageKubeProxy))
		}
		doc.ReplaceSANs(e.Goal.CurrentSAN)
		doc.AddSANs(e.Goal.File.Spec.SANs()...)
		for name, of := range e.Goal.File.Spec.Components {
			if name == model.Kubelet.String() { // kubeadm keeps its flags on each node
				continue
			}
			for _, flag := range slices.Sorted(maps.Keys(of.ExtraArgs)) {
				if err := doc.SetFlag(name, flag, of.ExtraArgs[flag]...); err != nil {
					return err
				}
			}
		}
		if err := encryptInKubeadm(e, doc); err != nil {
			return err
		}
		if server := s.names.KubeadmConfig.Or(""); server != "" {
			doc.SetEndpoint(strings.TrimPrefix(server, "https://"))
		}
		if e.Goal.Layout.Origins.EtcdBesidePods() {
			doc.SetEtcdEndpoints(e.Goal.EtcdEndpoints(doc.EtcdEndpoints(), e.IsLeaving))
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = point("kube-public", "cluster-info", "kubeconfig", s.names.ClusterInfo)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// encryptInKubeadm does the same in kubeadm's configuration, so that the flag survives kubeadm upgrade, and kubeadm join sets it.
func encryptInKubeadm(e remote.Env, doc *kubeadm.Document) error {
	text, err := doc.Text()
	if err != nil {
		return err
	}
	cc, err := kubeadm.Read(text)
	if err != nil || !e.Goal.KubeadmLacksEncryption(cc, e.Shared) {
		return err
	}
	return doc.SetFlag(model.APIServer.String(), component.EncryptionFlag, e.Goal.Layout.PKI.Encryption)
}
