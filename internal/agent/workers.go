package agent

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// request submits a CSR as the node, for a control plane node to reissue a certificate. It returns nil until a later run finds the new
// certificate.
func (r *round) request(ctx context.Context, c Cert, old *x509.Certificate) ([]byte, error) {
	key, err := os.ReadFile(c.KeyPath)
	if err != nil {
		return nil, err
	}
	proof, err := pki.Possession(key)
	if err != nil {
		return nil, err
	}
	api, err := r.api()
	if err != nil {
		return nil, err
	}
	defer api.Close()
	// The name depends on the private key, so that no other node can claim it first.
	name := fmt.Sprintf("keep-%s-%s-%.8x", r.Host, c.Name, sha256.Sum256(slices.Concat(old.Raw, key)))
	next, err := api.RequestRenewal(ctx, name, pki.PEM(old), proof)
	if err != nil || next == nil {
		return nil, err
	}
	if err := r.replaces(next, old, r.at.PKI.CA.Cert); err != nil {
		return nil, fmt.Errorf("%w (run kubectl delete csr %s to request it again)", err, name)
	}
	return next, nil
}

// replaces returns an error if the certificate in answer cannot replace old.
func (r *round) replaces(answer []byte, old *x509.Certificate, authority string) error {
	ca, _, errCA := Cert{Path: authority}.read()
	is, err := pki.First(answer)
	switch {
	case errCA != nil:
		return errCA
	case err != nil || is.CheckSignatureFrom(ca) != nil || !bytes.Equal(is.RawSubjectPublicKeyInfo, old.RawSubjectPublicKeyInfo):
		return errors.New("the response is not a certificate for this key from the cluster's CA")
	case r.now.Before(is.NotBefore) || due(is, r.now):
		return errors.New("by this host's clock the new certificate is not yet valid or already due for renewal; compare the clock with those " +
			"of the control plane nodes")
	}
	return nil
}

// serveNodes handles the workers' certificate requests, and exports which nodes are missing or not ready.
func (r *round) serveNodes(ctx context.Context) error {
	r.metrics.set(apiAnswers, 0)
	api, err := r.api()
	if err != nil {
		return err
	}
	defer api.Close()
	list, cancel := limits.With(ctx, 2*limits.Query)
	defer cancel()
	nodes, err := api.Nodes(list)
	if err != nil {
		return err
	}
	r.metrics.set(apiAnswers, 1)
	for _, name := range r.Nodes {
		i := slices.IndexFunc(nodes, func(n kubeapi.NodeStatus) bool { return n.Name == name })
		r.metrics.set(missing, one(i < 0), "name", name, "as", "node")
		r.metrics.set(nodeReady, one(i >= 0 && nodes[i].Ready), "name", name)
	}
	asked, err := api.Renewals(ctx)
	for _, a := range asked {
		r.try(fmt.Sprintf("renew a certificate for %q", a.User), r.answer(ctx, api, a))
	}
	return err
}

func (r *round) answer(ctx context.Context, api *kubeapi.Client, a kubeapi.Renewal) error {
	old, err := entitled(a, r.Nodes, r.now)
	if err != nil {
		return err
	}
	next, err := r.shared.Extend(old, r.Days, r.now)
	if err != nil {
		return err
	}
	if err = api.Approve(ctx, a, next); apierrors.IsConflict(err) {
		return nil // another control plane node was faster
	} else if err == nil {
		r.did("renewed the certificate of %s for %s", old.Subject.CommonName, a.User)
	}
	return err
}

// entitled returns the certificate to renew if the request is valid: it comes from a node in the cluster file, is for a due certificate
// that apply would also give that node, and proves possession of the key.
func entitled(a kubeapi.Renewal, nodes []string, now time.Time) (*x509.Certificate, error) {
	if node, is := strings.CutPrefix(a.User, "system:node:"); !is || !slices.Contains(nodes, node) {
		return nil, errors.New("it is not a node in the cluster file")
	}
	old, err := pki.First(a.Old)
	if err != nil {
		return nil, err
	}
	serving := old.Subject.CommonName == a.User && slices.Equal(old.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth})
	proxy := old.Subject.CommonName == "system:kube-proxy" && len(old.Subject.Organization) == 0
	switch {
	case !serving && !proxy:
		return nil, errors.New("it is neither its kubelet's serving certificate nor kube-proxy's")
	case !pki.Possesses(a.Request, old):
		return nil, errors.New("it has not proved possession of the key")
	case !due(old, now.Add(time.Minute)):
		return nil, errors.New("it is not due for renewal by this host's clock")
	}
	return old, nil
}
