package kubeapi

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// TryWrite writes a Lease in kube-system, and deletes it. The controllers need to write such Leases too, so admission webhooks
// rarely intercept them.
func (c *Client) TryWrite(ctx context.Context) error {
	const name = "quorate-write-check"
	const path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" + name
	// The time makes it differ from one that an interrupted check left, so that the write reaches etcd.
	lease := fmt.Appendf(nil, `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":%q},"spec":{"renewTime":%q}}`, name,
		time.Now().UTC().Format(metav1.RFC3339Micro))
	if err := c.patch(ctx, path, types.ApplyPatchType, lease); err != nil {
		return err
	}
	return c.remove(ctx, path)
}
