package etcd

import (
	"bytes"
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// KeysWithoutPrefix reads all values under a key prefix. It returns the relative names of those whose value does not start with
// prefix, and the number read.
func (c *Client) KeysWithoutPrefix(ctx context.Context, folder, prefix string) (names []string, all int, err error) {
	for from := folder; ; {
		one, cancel := context.WithTimeout(ctx, 2*time.Minute)
		page, err := c.Etcd.Get(one, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(folder)), clientv3.WithLimit(200))
		cancel()
		if err != nil {
			return nil, 0, c.explain("read "+folder, err)
		}
		for _, kv := range page.Kvs {
			if from, all = string(kv.Key)+"\x00", all+1; !bytes.HasPrefix(kv.Value, []byte(prefix)) {
				names = append(names, string(kv.Key[len(folder):]))
			}
		}
		if !page.More {
			return names, all, nil
		}
	}
}
