package kubeapi

import (
	"context"
	"encoding/json"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/util/limits"
)

// Host returns the name of the host through which the client is connected.
func (c *Client) Host() string { return c.host }

// Object reads an object or a list of any kind. If there is none, the error is fs.ErrNotExist.
func (c *Client) Object(ctx context.Context, path string) (*unstructured.Unstructured, error) {
	return c.object(ctx, "read "+path, c.Rest.Get().AbsPath(path))
}

// CreateObject creates an object of any kind in a collection, as the given field manager.
func (c *Client) CreateObject(ctx context.Context, collection, manager string, o *unstructured.Unstructured) (*unstructured.Unstructured,
	error) {
	body, err := json.Marshal(o.Object)
	if err != nil {
		return nil, err
	}
	return c.object(ctx, "create in "+collection,
		c.Rest.Post().AbsPath(collection).Param("fieldManager", manager).SetHeader("Content-Type", runtime.ContentTypeJSON).Body(body))
}

// MergePatch applies a JSON merge patch.
func (c *Client) MergePatch(ctx context.Context, path string, patch map[string]any) error {
	body, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	return c.patch(ctx, path, types.MergePatchType, body)
}

func (c *Client) object(ctx context.Context, what string, r *rest.Request) (*unstructured.Unstructured, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	result := r.SetHeader("Accept", runtime.ContentTypeJSON).Do(ctx)
	if err := result.Error(); err != nil {
		return nil, c.failed(what, err)
	}
	body, _ := result.Raw()
	o := &unstructured.Unstructured{}
	return o, c.failed(what, utiljson.Unmarshal(body, &o.Object))
}

// DeleteLabelled deletes the objects with a label from some collections, in order.
func (c *Client) DeleteLabelled(ctx context.Context, label string, collections ...string) error {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	for _, collection := range collections {
		if err := c.Rest.Delete().AbsPath(collection).Param("labelSelector", label).Do(ctx).Error(); err != nil {
			return c.failed("delete from "+collection, err)
		}
	}
	return nil
}

// Create adds an object to a collection. Unlike with Apply, an old server ignores the fields that it does not know.
func (c *Client) Create(ctx context.Context, collection string, object any) error {
	return c.create(ctx, collection, object, nil)
}
