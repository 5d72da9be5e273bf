package step

import (
	"cmp"
	"context"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// etcdUnit is an adopted etcd unit.
type etcdUnit struct{ managedEtcd }

func (u etcdUnit) canStart(s Run, c model.Cluster, h model.Host) error {
	return cmp.Or(u.managedEtcd.canStart(s, c, h), s.listsMembers(c, h))
}

func (etcdUnit) tools(ctx context.Context, e Env, _ hostOrigin) error {
	if err := linkUnitTools(ctx, e); err != nil {
		return err
	}
	return checkEtcdutl(ctx, e.Host, e.Goal.Layout)
}

// canSave looks for etcdctl, because the unit may have been installed without it.
func (etcdUnit) canSave(ctx context.Context, h host.Host, at layout.Layout) error {
	return etcd.CanSave(ctx, h, at)
}

// servingPair returns the files that the unit names.
func (etcdUnit) servingPair(ctx context.Context, e Env) ([]string, error) {
	u, err := readUnit(ctx, e.Host, e.Goal.Layout.Service(model.Etcd), model.Etcd)
	if err != nil {
		return nil, err
	}
	return []string{u.Flags().One("cert-file"), u.Flags().One("key-file")}, nil
}

// etcdBesidePods is such a unit beside kubeadm's static pods.
type etcdBesidePods struct{ etcdUnit }

func (etcdBesidePods) listInPod(e Env, s Run, pod edit.Pod) (edit.Pod, error) {
	const flag = "etcd-servers"
	return pod.Set(flag, strings.Join(s.etcdServers(e, pod.Flags().List(flag)), ","))
}

func (etcdBesidePods) listInKubeadm(e Env, doc *kubeadm.Document) {
	doc.SetEtcdEndpoints(e.Goal.EtcdEndpoints(doc.EtcdEndpoints(), e.leaving))
}

// beforeClone copies etcd's binaries. The host's other binaries are quorate's own.
func (etcdBesidePods) beforeClone(ctx context.Context, e Env, s Run, v model.Component) error {
	_, err := s.copyBinaries(ctx, e, v)
	return err
}

func (etcdBesidePods) cleanup() string { return cleanEtcdText }
