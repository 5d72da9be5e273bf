package baseline

import (
	"context"
	"errors"
	"io/fs"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

const tokensName = "service-account-tokens"

// IgnoreTokens is for a stage that corrects an earlier one. Its token may come from an API server that the earlier one has broken.
func (b *Baseline) IgnoreTokens() { delete(b.Working, tokensName) }

// tryToken checks that the stage's API server accepts the tokens that pods have. It gets one before the stage, or in a resumed run from a
// server that the stage has not changed, if there is any.
func (c *Checker) tryToken(ctx context.Context, ob *observe.Observation, api *kubeapi.Client, b *Baseline) (results, error) {
	const margin = 10 * time.Minute // for clocks that differ
	if time.Until(b.token.Expires) < margin {
		others := lists.Without(ob.Have.Serving(), b.Hosts)
		issuer, err := c.Engine.APIOn(ctx, ob, append(others, b.Hosts[0])[0])
		if err != nil {
			return nil, err
		}

		b.token, err = issuer.RequestToken(ctx, metav1.NamespacePublic, "default") // an account that has no rights of its own
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}

	rejection, err := api.ReviewToken(ctx, b.token.Token)
	if rejection != "" {
		rejection = "the API server on " + api.Host() + " rejects a token like those of running pods: " + rejection
	}
	return results{tokensName: rejection}, err
}
