package kubeapi

import (
	"context"

	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/util/limits"
)

// NoteAddon records one addon's digest. Each addon has its own field manager, so that concurrent writes do not remove each other's
// entries.
func (c *Client) NoteAddon(ctx context.Context, name, digest string) error {
	return c.applyAs(ctx, addonsPath, fieldManager+"-"+name, map[string]string{name: digest})
}

// applyAs applies keys of a ConfigMap with a field manager other than the common one.
func (c *Client) applyAs(ctx context.Context, path, manager string, data map[string]string) error {
	body, err := configMapBody(path, data)
	if err != nil {
		return err
	}
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	r := c.Rest.Patch(types.ApplyPatchType).AbsPath(path).Param("fieldManager", manager).Param("force", "true").Body(body)
	return c.failed("apply "+path, r.Do(ctx).Error())
}

// ForgetAddon removes the digest of one addon. It patches the key to null, which works for any field manager.
func (c *Client) ForgetAddon(ctx context.Context, name string) error {
	return c.MergePatch(ctx, addonsPath, map[string]any{"data": map[string]any{name: nil}})
}

// CA returns the CA certificate, as PEM, with which the server was verified.
func (c *Client) CA() []byte { return c.ca }
