package etcd

import (
	"bytes"
	"cmp"
	"context"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/util/limits"
)

// KeysWithoutPrefix reads all values under a key prefix. It returns the relative names of those whose value does not start with
// prefix, and the number read.
func (c *Client) KeysWithoutPrefix(ctx context.Context, folder, prefix string) (names []string, all int, err error) {
	err = c.each(ctx, folder, func(key string, value []byte) {
		if all++; !bytes.HasPrefix(value, []byte(prefix)) {
			names = append(names, key[len(folder):])
		}
	})
	return names, all, err
}

// DeleteWhere deletes the keys under a prefix that match, and returns how many those were.
func (c *Client) DeleteWhere(ctx context.Context, folder string, match func(key string, value []byte) bool) (int, error) {
	var keys []string
	err := c.each(ctx, folder, func(key string, value []byte) {
		if match(key, value) {
			keys = append(keys, key)
		}
	})
	if err != nil {
		return 0, err
	}
	for _, key := range keys {
		if _, err := c.Etcd.Delete(ctx, key); err != nil {
			return 0, c.explain("delete "+key, err)
		}
	}
	return len(keys), nil
}

// StoragePrefix returns the --etcd-prefix that the API servers store their objects under, with a trailing slash. It goes by the data,
// because after a restore no API server has to be configured yet.
func (c *Client) StoragePrefix(ctx context.Context) (string, error) {
	const usual, always = "/registry/", "namespaces/kube-system"
	ctx, cancel := limits.With(ctx, limits.LongSearch)
	defer cancel()
	got, err := c.Etcd.Get(ctx, usual+always, clientv3.WithCountOnly())
	if err != nil || got.Count > 0 {
		return usual, c.explain("read "+usual+always, err)
	}
	if got, err = c.Etcd.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithKeysOnly()); err != nil {
		return "", c.explain("list the keys", err)
	}
	found := ""
	for _, kv := range got.Kvs { // the shortest, because a custom resource may have such a key too
		if prefix, is := strings.CutSuffix(string(kv.Key), "/"+always); is && (found == "" || len(prefix) < len(found)-1) {
			found = prefix + "/"
		}
	}
	return cmp.Or(found, usual), nil
}

// each reads all values under a key prefix, in pages.
func (c *Client) each(ctx context.Context, folder string, visit func(key string, value []byte)) error {
	for from := folder; ; {
		one, cancel := limits.With(ctx, limits.LongSearch)
		page, err := c.Etcd.Get(one, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(folder)), clientv3.WithLimit(200))
		cancel()
		if err != nil {
			return c.explain("read "+folder, err)
		}
		for _, kv := range page.Kvs {
			from = string(kv.Key) + "\x00"
			visit(string(kv.Key), kv.Value)
		}
		if !page.More {
			return nil
		}
	}
}
