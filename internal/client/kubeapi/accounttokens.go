package kubeapi

import (
	"cmp"
	"context"
	"path"
	"time"

	authentication "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AccountToken is a token of a ServiceAccount.
type AccountToken struct {
	Token   string
	Expires time.Time
}

func authenticationKind(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: authentication.SchemeGroupVersion.String(), Kind: kind}
}

// RequestToken returns a token like those that pods get. The error is fs.ErrNotExist if the ServiceAccount does not exist, or if the
// server issues no such tokens.
func (c *Client) RequestToken(ctx context.Context, namespace, account string) (AccountToken, error) {
	request := authentication.TokenRequest{TypeMeta: authenticationKind("TokenRequest")}
	err := c.create(ctx, path.Join("/api/v1/namespaces", namespace, "serviceaccounts", account, "token"), &request, &request)
	return AccountToken{Token: request.Status.Token, Expires: request.Status.ExpirationTimestamp.Time}, err
}

// ReviewToken returns why the server would not authenticate a request with a token, or "" if it would.
func (c *Client) ReviewToken(ctx context.Context, token string) (rejection string, _ error) {
	review := authentication.TokenReview{TypeMeta: authenticationKind("TokenReview"), Spec: authentication.TokenReviewSpec{Token: token}}
	err := c.create(ctx, "/apis/authentication.k8s.io/v1/tokenreviews", &review, &review)
	if err != nil || review.Status.Authenticated {
		return "", err
	}
	return cmp.Or(review.Status.Error, "no authenticator recognizes it"), nil
}
