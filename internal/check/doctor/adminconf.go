package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// lostRights says which missing objects keep admin.conf from administering the cluster.
type lostRights struct{ role, binding bool }

// adminUser returns the user of an admin.conf that depends on RBAC, or "".
func (s *Seen) adminUser() string {
	for _, id := range s.LoggedIn() {
		c, err := pki.First(s.Facts[id].Files[s.Goal.Layout.PKI.ConfFile(pki.AdminConf)])
		if err == nil && slices.Equal(c.Subject.Organization, []string{pki.KubeadmAdmins}) {
			return c.Subject.CommonName
		}
	}
	return ""
}

// findLostRights asks the API server first, because another binding or authorizer may grant the same rights.
func findLostRights(ctx context.Context, api API, user string) (lost lostRights, _ error) {
	if user == "" {
		return lost, nil
	}
	body, err := api.DryRunCreate(ctx, "/apis/authorization.k8s.io/v1/subjectaccessreviews", fmt.Sprintf(
		`{"spec":{"user":%q,"groups":[%q,"system:authenticated"],"resourceAttributes":{"verb":"*","group":"*","resource":"*"}}}`,
		user, pki.KubeadmAdmins))
	if err != nil {
		return lost, err
	}
	var review struct{ Status struct{ Allowed bool } }
	if err := json.Unmarshal(body, &review); err != nil || review.Status.Allowed {
		return lost, err
	}
	const rbac = "/apis/rbac.authorization.k8s.io/v1/"
	if lost.role, err = absent(ctx, api.Raw, rbac+"clusterroles/cluster-admin"); err == nil {
		lost.binding, err = absent(ctx, api.Raw, rbac+"clusterrolebindings/"+pki.KubeadmAdmins)
	}
	return lost, err
}

// asSuperAdmin says how to run kubectl with credentials that bypass RBAC.
func (s *Seen) asSuperAdmin(args string) string {
	conf := s.Goal.Layout.PKI.ConfFile(pki.SuperAdminConf)
	if id, has := lists.Find(s.LoggedIn(), func(id model.HostID) bool { return s.Facts[id].Personal[conf] != nil }); has {
		return "run `kubectl --kubeconfig " + conf + " " + args + "` on " + string(id)
	}
	return "run `kubectl " + args + "` as a member of " + pki.MastersGroup
}

func (s *Seen) deletedAdminRole(found say) {
	if s.rights.role {
		found("", s.asSuperAdmin("create clusterrole cluster-admin --verb='*' --resource='*.*' --non-resource-url='*'")+
			"; or restart an API server, which recreates it",
			"admin.conf has lost its rights, because the ClusterRole cluster-admin does not exist")
	}
}

// deletedAdminBinding returns a note. It is not a finding, because deleting the binding is how a leaked admin.conf is revoked.
func (s *Seen) deletedAdminBinding() []string {
	if !s.rights.binding {
		return nil
	}
	return []string{"admin.conf has lost its rights, because the ClusterRoleBinding " + pki.KubeadmAdmins + " does not exist; unless it " +
		"was revoked on purpose, " + s.asSuperAdmin("create clusterrolebinding "+pki.KubeadmAdmins+" --clusterrole=cluster-admin --group="+
		pki.KubeadmAdmins)}
}
