package undo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"quorate.dev/quorate/internal/client/kubeapi"
)

type object = unstructured.Unstructured

// Scratch starts an empty temporary API server that has the cluster's encryption keys, and returns clients for it and its etcd.
type Scratch func(context.Context) (*kubeapi.Client, clientv3.KV, error)

// decoder turns stored values into objects. It writes each value to the temporary etcd under its original key, which some
// providers authenticate, and reads it back through the API server. So it can decode any version of an object, and its cost does not
// depend on the size of the database.
type decoder struct {
	kinds *Kinds
	start Scratch

	once sync.Once
	api  *kubeapi.Client
	etcd clientv3.KV
	err  error
}

// unreadableError is a value that the temporary API server could not decrypt or decode.
type unreadableError struct{ error }

// decode must not be called concurrently for the same key.
func (d *decoder) decode(ctx context.Context, r Ref, c Change) (*object, error) {
	custom := d.kinds.isCustom(c.Key)
	if o := new(object); custom && utiljson.Unmarshal(c.Value, &o.Object) == nil {
		return o, nil // in its stored version, which needs no conversion webhook
	}
	if d.once.Do(func() { d.api, d.etcd, d.err = d.start(ctx) }); d.err != nil {
		return nil, fmt.Errorf("start a temporary API server: %w", d.err)
	}
	if _, err := d.etcd.Put(ctx, c.Key, string(c.Value)); err != nil {
		return nil, fmt.Errorf("write to the temporary etcd: %w", err)
	}
	is, _ := d.kinds.of(r.resource)
	if custom {
		return d.readCustom(ctx, r)
	}
	return d.read(ctx, r.path(is.version))
}

func (d *decoder) read(ctx context.Context, path string) (*object, error) {
	o, err := d.api.Object(ctx, path)
	if status := statusOf(err); status != nil {
		return nil, unreadableError{status}
	}
	return o, err
}

// readCustom reads an encrypted custom resource. Its definition must have been decoded before, which leaves it in the server.
func (d *decoder) readCustom(ctx context.Context, r Ref) (o *object, err error) {
	crd, err := d.read(ctx, Ref{resource: crds, Name: r.resource.String()}.path("v1"))
	if err != nil {
		return nil, err
	}
	version := ""
	for _, v := range items(crd.Object, "spec", "versions") {
		if v["storage"] == true {
			version = text(v, "name")
		}
	}
	for range 50 { // until the server has noticed the definition
		if _, err = d.api.Object(ctx, r.path(version)); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return d.read(ctx, r.path(version))
}

// text returns a string field, or "".
func text(o map[string]any, path ...string) string {
	s, _, _ := unstructured.NestedString(o, path...)
	return s
}

// field returns a field without copying it, or nil.
func field(o map[string]any, path ...string) any {
	v, _, _ := unstructured.NestedFieldNoCopy(o, path...)
	return v
}

// items returns the objects in a list, without copying them.
func items(o map[string]any, path ...string) (all []map[string]any) {
	list, _ := field(o, path...).([]any)
	for _, one := range list {
		if m, is := one.(map[string]any); is {
			all = append(all, m)
		}
	}
	return all
}

// drop removes fields from the map at a path.
func drop(o map[string]any, path []string, names ...string) {
	m, _ := field(o, path...).(map[string]any)
	for _, name := range names {
		delete(m, name)
	}
}

// Paths for drop.
var (
	inMetadata    = []string{"metadata"}
	inAnnotations = []string{"metadata", "annotations"}
	inSpec        = []string{"spec"}
)

// set sets a field of an object that the API server has validated, so the path leads through maps.
func set(o map[string]any, value any, path ...string) {
	_ = unstructured.SetNestedField(o, value, path...)
}
