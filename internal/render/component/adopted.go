package component

import (
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// confineKubelet adds nothing: the kubelets of an adopted cluster may need more for volumes, and self-sign their certificates.
func (adoptedKubeadm) confineKubelet(Inputs) (lines, serving, once []string) { return nil, nil, nil }

// made manages only the flags in the cluster file.
func (adoptedKubeadm) made(sc Inputs, v model.Component, m service.Made, certs []string, _ []service.File) (service.Service, error) {
	m.Flags = sc.extra(v.String())
	return service.MadeService(sc.Layout.Unit(v), service.AdoptedPods{StaticPods: service.Pods(sc.Layout)}, m, certs), nil
}

// readyzClient is needed because a hand-written API server may reject anonymous requests.
func (adoptedUnits) readyzClient(at layout.Layout) layout.Pair { return at.PKI.APIClient }

func (unmanagedEtcd) quota(Inputs) int64 { return defaultQuota }

// health uses the client port, because an adopted unit may have no metrics port.
func (adoptedEtcd) health(at layout.Layout) []service.Request {
	url := at.Etcd.ClientURL("$at_etcd") + "/health?exclude=NOSPACE"
	return []service.Request{{URL: url, Seconds: 2, Client: at.PKI.EtcdClient},
		{URL: url + "&exclude=CORRUPT&serializable=true", Seconds: 2, Client: at.PKI.EtcdClient}}
}

func (adoptedEtcd) definition() string { return service.UnitFiles + "unit_files $UNIT_ETCD.service\n" }

func (adoptedEtcd) listIn(doc *kubeadm.Document, sc Inputs) { doc.SetEtcdEndpoints(etcdEndpoints(sc)) }
