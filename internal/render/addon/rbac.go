package addon

import (
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/pki"
)

func user(name string) rbacv1.Subject {
	return rbacv1.Subject{Kind: "User", APIGroup: rbacv1.GroupName, Name: name}
}

func group(name string) rbacv1.Subject {
	return rbacv1.Subject{Kind: "Group", APIGroup: rbacv1.GroupName, Name: name}
}

func account(name string) rbacv1.Subject {
	return rbacv1.Subject{Kind: "ServiceAccount", Namespace: metav1.NamespaceSystem, Name: name}
}

// AdminGroup is the group of cluster administrators. Unlike system:masters, it gets its permissions through RBAC, so they can be revoked.
const AdminGroup = "quorate:admins"

// The names of the ClusterRoleBindings for components.
const (
	KubeletAPIBinding = "kube-apiserver:kubelet-apis"
	BootstrapBinding  = "quorate:node-bootstrapper"
	RenewalBinding    = "quorate:approve-renewals"
)

// bindings binds the users and groups in quorate's certificates and tokens to built-in roles
// (plugin/pkg/auth/authorizer/rbac/bootstrappolicy). The API server itself binds kube-proxy, the scheduler and the controller manager.
func bindings() []runtime.Object {
	// The API server calls the kubelet API for kubectl logs and exec.
	return append([]runtime.Object{bind(KubeletAPIBinding, "system:kubelet-api-admin", user(pki.KubeletClientUser))},
		ownBindings()...)
}

// ownBindings returns the bindings for administrators and kubelets.
func ownBindings() []runtime.Object {
	return []runtime.Object{
		// The holder of a bootstrap token may request a node certificate, but an administrator must approve it, because a token is valid
		// for any node name. A kubelet's renewals are approved automatically.
		bind(BootstrapBinding, "system:node-bootstrapper", group("system:bootstrappers")),
		bind(RenewalBinding, "system:certificates.k8s.io:certificatesigningrequests:selfnodeclient", group("system:nodes")),
		bind("quorate:admins", "cluster-admin", group(AdminGroup)),
	}
}

// kubeadmAdmins returns the binding that kubeadm creates for its admin.conf.
func kubeadmAdmins() runtime.Object {
	return bind(pki.KubeadmAdmins, "cluster-admin", group(pki.KubeadmAdmins))
}

func bind(name, role string, to rbacv1.Subject) runtime.Object {
	return &rbacv1.ClusterRoleBinding{
		TypeMeta:   metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "ClusterRoleBinding"},
		ObjectMeta: metav1.ObjectMeta{Name: name},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
		Subjects:   []rbacv1.Subject{to},
	}
}

func clusterRole(name string, rules ...rbacv1.PolicyRule) runtime.Object {
	return &rbacv1.ClusterRole{
		TypeMeta:   metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "ClusterRole"},
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Rules:      rules,
	}
}

func bindIn(namespace, name, role string, to ...rbacv1.Subject) runtime.Object {
	return &rbacv1.RoleBinding{
		TypeMeta:   metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "RoleBinding"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: role},
		Subjects:   to,
	}
}

// clusterInfoReaders lets all authenticated users read kube-public/cluster-info.
func clusterInfoReaders() []runtime.Object {
	const name = "quorate:cluster-info"
	return []runtime.Object{
		&rbacv1.Role{
			TypeMeta:   metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "Role"},
			ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespacePublic, Name: name},
			Rules: []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"configmaps"},
				ResourceNames: []string{"cluster-info"}, Verbs: []string{"get"}}},
		},
		bindIn(metav1.NamespacePublic, name, name, group("system:authenticated")),
	}
}
