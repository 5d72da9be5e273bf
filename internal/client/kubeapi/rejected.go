package kubeapi

import (
	"context"
	"fmt"
	"regexp"
)

// These match the API server's messages, which also arrive as the output of kubeadm.
var (
	rejection     = regexp.MustCompile(`failed calling webhook|denied (the )?request|database space exceeded`)
	failedWebhook = regexp.MustCompile(`failed calling webhook \\?"([^"\\]+)`)
)

// IsRejected reports whether a write failed because of admission control or etcd's quota.
func IsRejected(err error) bool { return err != nil && rejection.MatchString(err.Error()) }

// ExplainWebhook adds advice to an error that names a webhook that could not be called. Its configuration can always be changed,
// because the API server calls no webhooks for those.
func ExplainWebhook(ctx context.Context, get Getter, err error) error {
	named := failedWebhook.FindStringSubmatch(fmt.Sprint(err))
	if named == nil {
		return err
	}
	for _, kind := range []string{"mutating", "validating"} {
		all, _ := WebhookConfigurations(ctx, get, kind) // without them, the error stays as it is
		for _, c := range all {
			for _, w := range c.Webhooks {
				if w.Name == named[1] {
					return fmt.Errorf("%w\nThe webhook %s fails closed. Restore its server; or admit requests without it, and set its "+
						"failurePolicy back to Fail afterwards: `kubectl patch %swebhookconfiguration %s -p '%s'`", err, w.Name, kind, c.Name,
						`{"webhooks":[{"name":"`+w.Name+`","failurePolicy":"Ignore"}]}`)
				}
			}
		}
	}
	return err
}
