package kubeapi

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"

	certificates "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Renewal requests name quorate's own signer, and carry the expiring certificate.
const (
	renewalSigner = "quorate.dev/keep"
	renewalOf     = "quorate.dev/renews"
)

// Renewal is a node's request to reissue a certificate.
type Renewal struct {
	User         string // the requester, as authenticated by the API server
	Old, Request []byte // PEM
	object       certificates.CertificateSigningRequest
}

// RequestRenewal creates the named request unless it exists, and returns its certificate, or nil while it is pending. The cluster
// deletes old requests by itself.
func (c *Client) RequestRenewal(ctx context.Context, name string, old, request []byte) ([]byte, error) {
	var r certificates.CertificateSigningRequest
	err := c.Read(ctx, requestsPath+"/"+name, nil, &r)
	if !errors.Is(err, fs.ErrNotExist) {
		return r.Status.Certificate, err
	}
	r.ObjectMeta = metav1.ObjectMeta{Name: name, Annotations: map[string]string{renewalOf: string(old)}}
	r.Spec = certificates.CertificateSigningRequestSpec{Request: request, SignerName: renewalSigner,
		Usages: []certificates.KeyUsage{certificates.UsageDigitalSignature}}
	return nil, c.create(ctx, requestsPath, r, nil)
}

// Renewals returns the pending requests.
func (c *Client) Renewals(ctx context.Context) (out []Renewal, err error) {
	var all certificates.CertificateSigningRequestList
	err = c.Read(ctx, requestsPath, map[string]string{"fieldSelector": "spec.signerName=" + renewalSigner}, &all)
	if err != nil && !apierrors.IsBadRequest(err) { // a server without signer names rejects the selector, and has no such requests
		return nil, err
	}
	for _, r := range all.Items {
		if is := r.Status; len(is.Certificate) == 0 && (len(is.Conditions) == 0 || is.Conditions[0].Type == certificates.CertificateApproved) {
			out = append(out, Renewal{r.Spec.Username, []byte(r.Annotations[renewalOf]), r.Spec.Request, r})
		}
	}
	return out, nil
}

// Approve approves a request and gives it its certificate.
func (c *Client) Approve(ctx context.Context, to Renewal, certPEM []byte) error {
	r, at := to.object, requestsPath+"/"+to.object.Name
	r.Status.Conditions = []certificates.CertificateSigningRequestCondition{{Type: certificates.CertificateApproved,
		Status: corev1.ConditionTrue, Reason: "QuorateKeep"}}
	if err := c.send(ctx, "approve "+at, c.Rest.Put().AbsPath(at+"/approval"), r, &r); err != nil {
		return err
	}
	r.Status.Certificate = certPEM
	return c.send(ctx, "answer "+at, c.Rest.Put().AbsPath(at+"/status"), r, nil)
}

// Read decodes the response to a GET.
func (c *Client) Read(ctx context.Context, path string, params map[string]string, into any) error {
	body, err := c.Raw(ctx, path, params)
	if err != nil {
		return err
	}
	return c.failed("read "+path, json.Unmarshal(body, into))
}
