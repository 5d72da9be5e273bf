package etcd_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/component"
)

// The maintenance timer runs against real members, on a host whose name is not that of its member.
func TestTimerSavesAndDefragments(t *testing.T) {
	c, ctx := newTestCluster(t, 3), t.Context()
	var members []*member
	for _, n := range c.nodes {
		members = append(members, c.start(n, etcd.New, c.nodes...))
	}
	own := members[0].client()
	eventually(t, "the first member leads", func(ctx context.Context) error {
		st, err := own.Status(ctx)
		if err == nil && !st.IsLeader() {
			err = errors.Join(errors.New("not yet"), members[1].client().MoveLeader(ctx, st.ID), members[2].client().MoveLeader(ctx, st.ID))
		}
		return err
	})
	bloat := func() {
		for range 4 {
			eventually(t, "write", func(ctx context.Context) error {
				_, err := own.Etcd.Put(ctx, "ballast", strings.Repeat("x", 1<<20))
				return err
			})
		}
		eventually(t, "free pages", func(ctx context.Context) error {
			_, put := own.Etcd.Put(ctx, "ballast", "")
			_, compact := own.Compact(ctx)
			st, err := own.Status(ctx)
			if st.DBSizeInUse > 1<<20 || st.DBSize < 4<<20 {
				return fmt.Errorf("%d of %d bytes in use", st.DBSizeInUse, st.DBSize)
			}
			return errors.Join(put, compact, err)
		})
	}
	at, drainedAt := timerHost(t, c, own)
	round := func() agent.Report {
		r, err := agent.Run(ctx, at, time.Now(), func(did string) { t.Log(did) })
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	bloat()
	r := round()
	st, err := own.Status(ctx)
	if err != nil || len(r.Problems) > 0 || st.DBSize > 1<<20 || st.IsLeader() {
		t.Fatalf("want a defragmented follower: %+v, %q, %v", st, r.Problems, err)
	}
	if _, err := os.Stat(at.Balancer.Leaving); drainedAt.Load() < 4<<20 || err == nil {
		t.Errorf("the member must leave quorate-lb first (at %d bytes) and return afterwards (%v)", drainedAt.Load(), err)
	}
	if s, err := etcd.CheckSnapshotFile(r.Snapshot.Path); err != nil || s.Problem != "" {
		t.Errorf("%+v, %v", s, err)
	}
	if _, err := own.SaveFile(ctx, r.Snapshot.Path); !errors.As(err, new(etcd.RefusedError)) {
		t.Errorf("a snapshot was overwritten: %v", err)
	}
	if text, _ := os.ReadFile(at.Own.Keep.Metrics); strings.Count(string(text), `as="voter"} 0`) != 3 {
		t.Errorf("a healthy member is reported missing:\n%s", text)
	}
	bloat()
	members[2].kill()
	eventually(t, "quorum", own.Health)
	r = round()
	if st, err := own.Status(ctx); err != nil || st.DBSize < 4<<20 || !strings.Contains(fmt.Sprint(r.Problems), "cp3 could not be queried") {
		t.Errorf("want a refusal while a member is down: %+v, %q, %v", st, r.Problems, err)
	}
}

// timerHost sets up the first member's host, cp1, with a fake of quorate-lb's metrics endpoint. The fake records the size of the database
// when it finds the member marked as leaving.
func timerHost(t *testing.T, c *testCluster, own *etcd.Client) (layout.Layout, *atomic.Int64) {
	at, dir, drainedAt := layout.Systemd(), t.TempDir(), new(atomic.Int64)
	lb := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, _ := os.ReadFile(dir + "/leaving"); strings.HasPrefix(string(text), component.EtcdWay+" cp1 ") {
			st, _ := own.Status(r.Context())
			drainedAt.Store(st.DBSize)
		}
		fmt.Fprintf(w, "quorate_lb_backend_sessions{backend=\"cp1\",way=%q} 0\n", component.EtcdWay)
	}))
	t.Cleanup(lb.Close)
	_, port, _ := net.SplitHostPort(lb.Listener.Addr().String())
	at.Balancer = layout.Balancer{Config: dir + "/lb.yaml", Leaving: dir + "/leaving", HealthPort: port}
	at.Own.Run, at.Own.Snapshots = dir, dir+"/snapshots"
	at.Own.Keep.Config, at.Own.Keep.Report, at.Own.Keep.Metrics = dir+"/keep.json", dir+"/report", dir+"/metrics"
	home := filepath.Join(c.dir, c.nodes[0].Name)
	config := agent.Config{Cluster: "test", Host: "cp1", Member: endpoint(c.nodes[0]), EtcdData: home, DefragMin: 1 << 20,
		Members: []string{"cp1", "cp2", "cp3"}, Peers: map[string]string{}}
	for i, n := range c.nodes {
		config.Peers[config.Members[i]] = n.Address
	}
	config.Keep.Snapshots = spec.Snapshots{EveryHours: 1, Count: 2, Days: 1}
	config.PKI.EtcdCA.Cert = home + lay.PKI.EtcdCA.Cert
	config.PKI.EtcdClient.Cert, config.PKI.EtcdClient.Key = home+lay.PKI.EtcdClient.Cert, home+lay.PKI.EtcdClient.Key
	text, err := json.Marshal(config)
	if err := errors.Join(err, os.WriteFile(at.Own.Keep.Config, text, 0o600), os.WriteFile(at.Balancer.Config, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return at, drainedAt
}
