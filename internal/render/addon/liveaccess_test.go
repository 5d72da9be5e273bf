package addon

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	authentication "k8s.io/api/authentication/v1"
	authorization "k8s.io/api/authorization/v1"
	certificates "k8s.io/api/certificates/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// tokens checks that bootstrap tokens can be created, listed without their secret, used and deleted.
func (l *live) tokens(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	ends := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	made, whole, err := c.CreateToken(ctx, kubeapi.Token{Description: "a test's", Expires: &ends, Usages: []string{"authentication"},
		Groups: []string{"system:bootstrappers:some:nodes"}})
	if err != nil {
		t.Fatal(err)
	}
	list, err := c.Tokens(ctx)
	i := slices.IndexFunc(list, func(o kubeapi.Token) bool { return o.ID == made.ID })
	if err != nil || i < 0 || !list[i].Expires.Equal(ends) || list[i].Description != "a test's" ||
		!slices.Equal(list[i].Usages, made.Usages) || !slices.Equal(list[i].Groups, made.Groups) {
		t.Fatalf("%+v, %v", list, err)
	}
	review := authentication.TokenReview{Spec: authentication.TokenReviewSpec{Token: whole}}
	review.APIVersion, review.Kind = authentication.SchemeGroupVersion.String(), "TokenReview"
	l.post(ctx, t, c, "/apis/authentication.k8s.io/v1/tokenreviews", &review)
	if who := review.Status.User; who.Username != "system:bootstrap:"+made.ID ||
		!slices.Contains(who.Groups, "system:bootstrappers:some:nodes") {
		t.Errorf("with the token one is %+v", review.Status)
	}
	// A token must not get a certificate for an arbitrary node name without approval.
	for sub, allowed := range map[string]bool{"": true, "nodeclient": false} {
		can := authorization.SubjectAccessReview{Spec: authorization.SubjectAccessReviewSpec{User: "system:bootstrap:" + made.ID,
			Groups: []string{"system:bootstrappers", "system:authenticated"}, ResourceAttributes: &authorization.ResourceAttributes{
				Verb: "create", Group: "certificates.k8s.io", Resource: "certificatesigningrequests", Subresource: sub}}}
		can.APIVersion, can.Kind = authorization.SchemeGroupVersion.String(), "SubjectAccessReview"
		l.post(ctx, t, c, "/apis/authorization.k8s.io/v1/subjectaccessreviews", &can)
		if can.Status.Allowed != allowed {
			t.Errorf("with a token one may create certificatesigningrequests/%s: %t", sub, can.Status.Allowed)
		}
	}
	if err := c.DeleteToken(ctx, made.ID); err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteToken(ctx, made.ID); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("deleted twice: %v", err)
	}
	for _, name := range []string{"", "ABCDEF", "abcde", "abcdef.short", "../etc"} {
		if id, err := kubeapi.TokenID(name); err == nil {
			t.Errorf("%q is taken for the id %q", name, id)
		}
	}
	if id, err := kubeapi.TokenID(whole); id != made.ID || err != nil {
		t.Errorf("%q, %v", id, err)
	}
}

// accountTokens checks that the server accepts a token that it has issued, and says why it rejects a damaged one.
func accountTokens(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	var issued kubeapi.AccountToken
	testenv.Eventually(t, patience, "the ServiceAccount exists", func() (err error) {
		issued, err = c.RequestToken(ctx, metav1.NamespacePublic, "default")
		return err
	})
	if rejection, err := c.ReviewToken(ctx, issued.Token); rejection != "" || err != nil || issued.Expires.Before(time.Now()) {
		t.Errorf("a token that expires at %s: %q, %v", issued.Expires, rejection, err)
	}
	if rejection, err := c.ReviewToken(ctx, issued.Token[:len(issued.Token)-8]); rejection == "" || err != nil {
		t.Errorf("a damaged token: %q, %v", rejection, err)
	}

	if _, err := c.RequestToken(ctx, metav1.NamespacePublic, "absent"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an absent account: %v", err)
	}
}

// kubelets checks that a kubelet can renew the certificate that quorate issued, but cannot get one for another node.
func (l *live) kubelets(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	const requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
	cert, key, err := pki.UserClient(l.shared, "system:node:w1", []string{"system:nodes"}, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	node := l.as(t, cert, key)
	for of, want := range map[string]int{"w1": http.StatusCreated, "w2": http.StatusForbidden} {
		text, _, err := pki.UserRequest("system:node:"+of, []string{"system:nodes"})
		if err != nil {
			t.Fatal(err)
		}
		request := certificates.CertificateSigningRequest{Spec: certificates.CertificateSigningRequestSpec{Request: text,
			SignerName: certificates.KubeAPIServerClientKubeletSignerName,
			Usages:     []certificates.KeyUsage{certificates.UsageDigitalSignature, certificates.UsageClientAuth}}}
		request.APIVersion, request.Kind, request.Name = certificates.SchemeGroupVersion.String(), "CertificateSigningRequest", "as-"+of
		got := 0
		err = node.Rest.Post().AbsPath(requests).Body(&request).Do(ctx).StatusCode(&got).Error()
		if got != want {
			t.Errorf("w1 asks for the certificate of %s: %d, %v; want %d", of, got, err, want)
		}
	}
	testenv.Eventually(t, patience, "w1 renews its certificate", func() error {
		text, err := c.Rest.Get().AbsPath(requests + "/as-w1").Do(ctx).Raw()
		if err == nil && !strings.Contains(string(text), `"certificate":`) {
			err = errors.New("not yet")
		}
		return err
	})
}

// post creates an object, and decodes the server's response into it.
func (l *live) post(ctx context.Context, t *testing.T, c *kubeapi.Client, path string, object any) {
	t.Helper()
	body, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := c.Rest.Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body(body).Do(ctx).Raw()
	if err == nil {
		err = json.Unmarshal(answer, object)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// users checks that a user can get a certificate through the API, and a role in a namespace.
func (l *live) users(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	request, _, err := pki.UserRequest("ann", []string{"readers"})
	if err != nil {
		t.Fatal(err)
	}
	cert, err := c.SignClient(ctx, request, kubeapi.MinUserLife)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(cert)
	of, err := x509.ParseCertificate(block.Bytes)
	if err != nil || of.Subject.CommonName != "ann" || !slices.Equal(of.Subject.Organization, []string{"readers"}) {
		t.Errorf("%v, %v", of, err)
	}
	if life := time.Until(of.NotAfter); life > kubeapi.MinUserLife || life < 0 {
		t.Errorf("it lives %s", life)
	}
	if left, err := c.Rest.Get().AbsPath("/apis/certificates.k8s.io/v1/certificatesigningrequests").Do(ctx).Raw(); err != nil ||
		strings.Contains(string(left), `"quorate-`) {
		t.Errorf("requests are left over: %s, %v", left, err)
	}

	request, _, err = pki.UserRequest("eve", []string{pki.MastersGroup})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.SignClient(ctx, request, time.Hour); err == nil || !strings.Contains(err.Error(), pki.MastersGroup) {
		t.Errorf("the API signed for %s: %v", pki.MastersGroup, err)
	}

	for _, try := range []struct{ role, namespace, want string }{{"view", "default", "RoleBinding default/quorate:ann:view"},
		{"view", "", "ClusterRoleBinding quorate:ann:view"}} {
		if what, err := c.Grant(ctx, "ann", try.role, try.namespace); what != try.want || err != nil {
			t.Errorf("bound %q, %v; want %q", what, err, try.want)
		}
		can := authorization.SubjectAccessReview{Spec: authorization.SubjectAccessReviewSpec{User: "ann",
			ResourceAttributes: &authorization.ResourceAttributes{Namespace: try.namespace, Verb: "list", Resource: "pods"}}}
		can.APIVersion, can.Kind = authorization.SchemeGroupVersion.String(), "SubjectAccessReview"
		testenv.Eventually(t, patience, "ann may list pods in "+try.namespace, func() error {
			l.post(ctx, t, c, "/apis/authorization.k8s.io/v1/subjectaccessreviews", &can)
			if !can.Status.Allowed {
				return errors.New(can.Status.Reason)
			}
			return nil
		})
	}
	for _, try := range [][2]string{{"no-such-role", "default"}, {"view", "no-such-namespace"}, {"../x", ""}} {
		if what, err := c.Grant(ctx, "ann", try[0], try[1]); err == nil {
			t.Errorf("bound %s", what)
		}
	}
}

// administrators checks that the binding of kubeadm's administrator group is detected.
func (l *live) administrators(ctx context.Context, t *testing.T, c *kubeapi.Client) {
	if bound, err := c.IsAdminGroup(ctx, pki.KubeadmAdmins); bound || err != nil {
		t.Errorf("before it is bound: %t, %v", bound, err)
	}
	for role, want := range map[string]bool{"view": false, "cluster-admin": true} {
		binding := &rbacv1.ClusterRoleBinding{TypeMeta: metav1.TypeMeta{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRoleBinding"},
			ObjectMeta: metav1.ObjectMeta{Name: pki.KubeadmAdmins},
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
			Subjects:   []rbacv1.Subject{{Kind: rbacv1.GroupKind, APIGroup: rbacv1.GroupName, Name: pki.KubeadmAdmins}}}
		if err := c.Apply(ctx, []runtime.Object{binding}); err != nil {
			t.Fatal(err)
		}
		if bound, err := c.IsAdminGroup(ctx, pki.KubeadmAdmins); bound != want || err != nil {
			t.Errorf("bound to %s: %t, %v", role, bound, err)
		}
		if err := c.Delete(ctx, []runtime.Object{binding}); err != nil { // a binding's role cannot be changed
			t.Fatal(err)
		}
	}
}
