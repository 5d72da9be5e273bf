package observe

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// adoptedAddons sets the state of the add-ons that are edited rather than rendered.
func (o *Observation) adoptedAddons(g *goal.Goal, c *model.Cluster) {
	c.Addons[addon.AddonKubeadm] = o.kubeadmConfigState(g)
	if _, wanted := g.Want.Addons[addon.AddonKubeProxy]; wanted { // only its server is compared
		c.Addons[addon.AddonKubeProxy] = model.Valid(service.AsFound)
	}
}

// kubeadmConfigState checks whether kubeadm's configuration has the SANs and flags in the cluster file. A SAN that the adopted certificates
// already have need not be in it.
func (o *Observation) kubeadmConfigState(g *goal.Goal) model.Known[model.Installed] {
	cc, err := kubeadm.Read(o.API.KubeadmConfig)
	if err != nil {
		return model.Unknown[model.Installed](err.Error())
	}
	lacks := o.missingVersions(g, cc)
	for _, san := range g.File.Spec.CertSANs {
		if !slices.Contains(cc.APIServer.CertSANs, san) && !o.certified(g, san) {
			lacks = append(lacks, san)
		}
	}
	if slices.ContainsFunc(cc.APIServer.CertSANs, func(san string) bool { return g.CurrentSAN(san) != san }) {
		lacks = append(lacks, "the new addresses")
	}
	for name, of := range g.File.Spec.Components {
		for flag, values := range of.ExtraArgs {
			if name != model.Kubelet.String() && !slices.Equal(cc.Flag(name, flag), []string(values)) {
				lacks = append(lacks, name+" --"+flag)
			}
		}
	}
	if e := cc.Etcd.External; e != nil && g.Layout.Origins.Cloned(model.Etcd) &&
		!slices.Equal(e.Endpoints, g.EtcdEndpoints(e.Endpoints, o.leaves)) {
		lacks = append(lacks, "the current etcd members")
	}
	if g.KubeadmLacksEncryption(cc, o.Shared) {
		lacks = append(lacks, "the encryption configuration")
	}
	slices.Sort(lacks)
	if len(lacks) > 0 {
		return model.Valid(model.Older).Because("lacks " + strings.Join(lacks, ", "))
	}
	return model.Valid(service.AsFound)
}

// certified reports whether the certificates of all reachable API servers include a SAN.
func (o *Observation) certified(g *goal.Goal, san string) bool {
	for id, h := range g.Hosts {
		cert := o.Facts[id].Files[g.Layout.PKI.Leaf(pki.APIServer).Cert]
		if !h.Node.ControlPlane || cert == nil {
			continue
		}
		c, err := pki.AsFound(pki.Cert{}, cert)
		if err != nil || !slices.Contains(c.DNS, strings.ToLower(san)) && !slices.Contains(c.IPs, san) {
			return false
		}
	}
	return true
}
