package etcd

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/util/limits"
)

const (
	usagePage = 32 // values can have 1.5 MiB each
	// Once this much was read under one prefix, the remaining keys are only counted, and assumed to have the same average size.
	sampleKeys, sampleBytes = 256, 16 << 20
)

// Usage is the size of the current keys and values under a prefix, such as /registry/secrets/default/.
type Usage struct {
	Prefix      string
	Keys, Bytes int64
}

// Usage estimates what takes the space in the member's database, largest first. It needs no quorum. After an error, such as running out
// of time, it also returns what it has measured so far.
func (c *Client) Usage(ctx context.Context, limit time.Duration) ([]Usage, error) {
	ctx, cancel := limits.With(ctx, limit)
	defer cancel()
	sums := map[string]Usage{}
	err := c.measure(ctx, sums, time.Now().Add(limit/2))
	return slices.SortedFunc(maps.Values(sums), func(a, b Usage) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Prefix, b.Prefix))
	}), c.explain("read the keys", err)
}

// measure adds up the keys by prefix. After the time hurry, a sample of any size is enough.
func (c *Client) measure(ctx context.Context, sums map[string]Usage, hurry time.Time) error {
	for from := "\x00"; ; {
		page, err := c.Etcd.Get(ctx, from, clientv3.WithFromKey(), clientv3.WithLimit(usagePage), clientv3.WithSerializable())
		if err != nil {
			return err
		}
		var u Usage
		for _, kv := range page.Kvs {
			parts := strings.SplitAfterN(string(kv.Key), "/", 6) // as deep as the namespace of a custom resource
			prefix := strings.Join(parts[:len(parts)-1], "")
			u = Usage{prefix, sums[prefix].Keys + 1, sums[prefix].Bytes + int64(len(kv.Key)+len(kv.Value))}
			sums[prefix], from = u, string(kv.Key)+"\x00"
		}
		if !page.More {
			return nil
		}
		sampled := u.Keys >= sampleKeys || u.Bytes >= sampleBytes || time.Now().After(hurry)
		if !sampled || strings.Count(u.Prefix, "/") < 3 { // a shorter prefix spans several resources
			continue
		}
		end := clientv3.GetPrefixRangeEnd(u.Prefix)
		rest, err := c.Etcd.Get(ctx, from, clientv3.WithRange(end), clientv3.WithCountOnly(), clientv3.WithSerializable())
		if err != nil {
			return err
		}
		sums[u.Prefix], from = Usage{u.Prefix, u.Keys + rest.Count, u.Bytes + u.Bytes/u.Keys*rest.Count}, end
	}
}

// resources are those that the API server stores under another name.
var resources = strings.NewReplacer("/registry/minions/", "/registry/nodes/", "/registry/services/specs/", "/registry/services/",
	"/registry/services/endpoints/", "/registry/endpoints/", "/registry/controllers/", "/registry/replicationcontrollers/")

// Resource returns the resource and namespace as kubectl names them. Both are "" outside the API server's default prefix.
func (u Usage) Resource() (resource, namespace string) {
	rest, found := strings.CutPrefix(resources.Replace(u.Prefix), "/registry/")
	if !found {
		return "", ""
	}
	resource, rest, _ = strings.Cut(rest, "/")
	if plural, after, found := strings.Cut(rest, "/"); found && strings.Contains(resource, ".") {
		resource, rest = plural+"."+resource, after
	}
	namespace, _, _ = strings.Cut(rest, "/")
	return resource, namespace
}
