package leave

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/addon"
)

const bindingsPath = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"

// addObjects adds quorate's role bindings and records to the plan.
func (p *Plan) addObjects(ctx context.Context, ob *observe.Observation) error {
	var bindings rbacv1.ClusterRoleBindingList
	if err := p.api.Read(ctx, bindingsPath, nil, &bindings); err != nil {
		return err
	}
	p.addBindings(bindings.Items, apiServersAreAdmins(ob))
	records, err := p.api.Records(ctx)
	p.objects = append(p.objects, records...)
	for _, o := range p.objects {
		p.Remove = append(p.Remove, Item{What: o.Name})
	}
	return err
}

// addBindings keeps those of quorate's bindings without which a component could lose a permission.
func (p *Plan) addBindings(all []rbacv1.ClusterRoleBinding, apiServersAreAdmins bool) {
	for _, b := range all {
		duplicate := slices.ContainsFunc(all, func(other rbacv1.ClusterRoleBinding) bool {
			return other.Name != b.Name && other.RoleRef == b.RoleRef && slices.Equal(other.Subjects, b.Subjects)
		})
		name, needed := "ClusterRoleBinding "+b.Name, ""
		switch b.Name {
		case addon.AdminGroup, addon.BootstrapBinding:
		case addon.RenewalBinding:
			needed = "kubelets may need it to renew their certificates"
		case addon.KubeletAPIBinding: // common guides use the same name
			if !p.layout.Origins.AdoptedKubeadm() || len(b.ManagedFields) == 0 ||
				slices.ContainsFunc(b.ManagedFields, func(f metav1.ManagedFieldsEntry) bool { return f.Manager != "quorate" }) {
				continue
			}
			if !apiServersAreAdmins {
				needed = "the API servers may need it to reach the kubelets"
			}
		default:
			continue
		}
		if needed != "" && !duplicate {
			p.Keep = append(p.Keep, Item{What: name + " (" + needed + ")"})
		} else {
			p.objects = append(p.objects, kubeapi.Addition{Name: name, Path: bindingsPath + "/" + b.Name})
		}
	}
}

// apiServersAreAdmins reports whether every API server's client certificate for the kubelets has one of kubeadm's administrator groups.
func apiServersAreAdmins(ob *observe.Observation) bool {
	admins := func(group string) bool { return group == pki.MastersGroup || group == pki.KubeadmAdmins }
	for id, h := range ob.Goal.Hosts {
		if !h.Node.ControlPlane {
			continue
		}
		block, _ := pem.Decode(ob.Facts[id].Files[ob.Goal.Layout.PKI.APIClient.Cert])
		if block == nil {
			return false
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil || !slices.ContainsFunc(c.Subject.Organization, admins) {
			return false
		}
	}
	return true
}
