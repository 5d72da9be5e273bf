package kubeapi

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	certificates "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/wait"
)

// MinUserLife is the shortest certificate lifetime that the API accepts (CertificateSigningRequestSpec.expirationSeconds).
const MinUserLife = 10 * time.Minute

// signTime is how long the controller-manager may take to sign.
const signTime = time.Minute

const requestsPath = "/apis/certificates.k8s.io/v1/certificatesigningrequests"

// SignClient submits and approves a request (PEM) for a client certificate, and deletes the request afterwards.
func (c *Client) SignClient(ctx context.Context, requestPEM []byte, life time.Duration) (certPEM []byte, err error) {
	seconds := int32(life.Seconds())
	made := certificates.CertificateSigningRequest{
		TypeMeta:   metav1.TypeMeta{APIVersion: certificates.SchemeGroupVersion.String(), Kind: "CertificateSigningRequest"},
		ObjectMeta: metav1.ObjectMeta{Name: "quorate-" + strings.ToLower(rand.Text())},
		Spec: certificates.CertificateSigningRequestSpec{Request: requestPEM, SignerName: certificates.KubeAPIServerClientSignerName,
			ExpirationSeconds: &seconds, Usages: []certificates.KeyUsage{certificates.UsageDigitalSignature, certificates.UsageClientAuth}},
	}
	if err := c.create(ctx, requestsPath, made, &made); err != nil {
		return nil, err
	}
	at := requestsPath + "/" + made.Name
	defer func() {
		ctx, cancel := limits.With(context.WithoutCancel(ctx), limits.APIRequest)
		defer cancel()
		err = errors.Join(err, c.remove(ctx, at))
	}()
	made.Status.Conditions = append(made.Status.Conditions, certificates.CertificateSigningRequestCondition{
		Type: certificates.CertificateApproved, Status: corev1.ConditionTrue, Reason: "Quorate",
		Message: "asked for and approved by `quorate kubeconfig user`", LastUpdateTime: metav1.Now()})
	if err := c.send(ctx, "approve "+at, c.Rest.Put().AbsPath(at+"/approval"), made, &made); err != nil {
		return nil, err
	}
	return c.signed(ctx, at)
}

// signed waits for the certificate of a request that was approved.
func (c *Client) signed(ctx context.Context, at string) ([]byte, error) {
	ctx, cancel := limits.With(ctx, signTime)
	defer cancel()
	for {
		var now certificates.CertificateSigningRequest
		if err := c.Read(ctx, at, nil, &now); err != nil {
			return nil, err
		}
		if len(now.Status.Certificate) > 0 {
			return now.Status.Certificate, nil
		}
		for _, s := range now.Status.Conditions {
			if s.Type == certificates.CertificateFailed || s.Type == certificates.CertificateDenied {
				return nil, c.failed("sign "+at, fmt.Errorf("%s: %s: %s", s.Type, s.Reason, s.Message))
			}
		}
		if !wait.Sleep(ctx, 200*time.Millisecond) {
			return nil, c.failed("sign "+at, fmt.Errorf("approved, but no kube-controller-manager has signed it: %w", context.Cause(ctx)))
		}
	}
}

// Grant binds a role to a user in a namespace, or cluster-wide if that is "". A Role in the namespace takes precedence over a
// ClusterRole of the same name. It returns what was bound.
func (c *Client) Grant(ctx context.Context, user, role, namespace string) (string, error) {
	for _, name := range []string{user, role, namespace} {
		if wrong := content.IsPathSegmentName(name); len(wrong) > 0 {
			return "", fmt.Errorf("%q: %s", name, strings.Join(wrong, "; "))
		}
	}
	ref, err := c.role(ctx, role, namespace)
	if err != nil {
		return "", err
	}
	meta := metav1.ObjectMeta{Name: "quorate:" + user + ":" + role, Namespace: namespace}
	to := []rbacv1.Subject{{Kind: rbacv1.UserKind, APIGroup: rbacv1.GroupName, Name: user}}
	of := func(kind string) metav1.TypeMeta {
		return metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: kind}
	}
	if namespace == "" {
		binding := &rbacv1.ClusterRoleBinding{TypeMeta: of("ClusterRoleBinding"), ObjectMeta: meta, RoleRef: ref, Subjects: to}
		return "ClusterRoleBinding " + meta.Name, c.Apply(ctx, []runtime.Object{binding})
	}
	binding := &rbacv1.RoleBinding{TypeMeta: of("RoleBinding"), ObjectMeta: meta, RoleRef: ref, Subjects: to}
	return "RoleBinding " + namespace + "/" + meta.Name, c.Apply(ctx, []runtime.Object{binding})
}

// role finds a role by name, because a binding to a missing role would silently grant nothing.
func (c *Client) role(ctx context.Context, name, namespace string) (rbacv1.RoleRef, error) {
	const root = "/apis/rbac.authorization.k8s.io/v1/"
	ref := rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: name}
	if namespace != "" {
		err := c.exists(ctx, root+"namespaces/"+namespace+"/roles/"+name)
		if err == nil || !errors.Is(err, fs.ErrNotExist) {
			return ref, err
		}
		if err := c.exists(ctx, "/api/v1/namespaces/"+namespace); err != nil {
			return ref, err
		}
	}
	ref.Kind = "ClusterRole"
	return ref, c.exists(ctx, root+"clusterroles/"+name)
}

// exists returns an error unless an object exists.
func (c *Client) exists(ctx context.Context, path string) error {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	return c.failed("read "+path, c.Rest.Get().AbsPath(path).Do(ctx).Error())
}

// IsAdminGroup reports whether the ClusterRoleBinding named after a group makes its members administrators, like
// kubeadm:cluster-admins.
func (c *Client) IsAdminGroup(ctx context.Context, group string) (bool, error) {
	var b rbacv1.ClusterRoleBinding
	err := c.get(ctx, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/"+group, &b)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	member := func(s rbacv1.Subject) bool { return s.Kind == rbacv1.GroupKind && s.Name == group }
	return err == nil && b.RoleRef.Kind == "ClusterRole" && b.RoleRef.Name == "cluster-admin" && slices.ContainsFunc(b.Subjects, member), err
}
