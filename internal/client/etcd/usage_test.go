package etcd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/client/etcd"
)

// The reports exceed a sample, and the keys after them are still found.
func TestUsageByResourceAndNamespace(t *testing.T) {
	c := newTestCluster(t, 1)
	one := c.start(c.nodes[0], etcd.New, c.nodes[0]).client()
	eventually(t, "healthy", one.Health)
	var puts []clientv3.Op
	for prefix, n := range map[string]int{"example.com/reports/ci": 400, "minions": 3, "secrets/shop": 40, "services/specs/shop": 1} {
		for i := range n {
			key := fmt.Sprintf("/registry/%s/%d", prefix, i)
			puts = append(puts, clientv3.OpPut(key, strings.Repeat("x", 100-len(key))))
		}
	}
	for some := range slices.Chunk(puts, 100) {
		if _, err := one.Etcd.Txn(t.Context()).Then(some...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
	all, err := one.Usage(t.Context(), time.Minute)
	got := ""
	for _, u := range all {
		resource, namespace := u.Resource()
		got += fmt.Sprintf("%s/%s %d %d;", resource, namespace, u.Keys, u.Bytes)
	}
	if err != nil || got != "reports.example.com/ci 400 40000;secrets/shop 40 4000;nodes/ 3 300;services/shop 1 100;" {
		t.Error(got, err)
	}
}
