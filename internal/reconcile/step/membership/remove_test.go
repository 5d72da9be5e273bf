package membership

import (
	"context"
	"crypto/tls"
	"errors"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/testenv"
)

// unsettledEtcd returns a client of three members that refuse the first removals.
func unsettledEtcd(t *testing.T, refusals int) *etcd.Client {
	respond := func(_ context.Context, _ string, _, reply any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
		switch r := reply.(type) {
		case *pb.StatusResponse:
			r.Header, r.Version, r.Leader = &pb.ResponseHeader{}, "3.6.5", 2
		case *pb.MemberListResponse:
			r.Members = []*pb.Member{{ID: 1, Name: "cp1"}, {ID: 2, Name: "cp2"}, {ID: 3, Name: "cp3"}}
		case *pb.MemberRemoveResponse:
			if refusals--; refusals >= 0 {
				return rpctypes.ErrGRPCUnhealthy
			}
		}
		return nil
	}
	c := testenv.Must(etcd.Connect(t.Context(), hosttest.New("cp1"), &tls.Config{}, "127.0.0.1:1", grpc.WithChainUnaryInterceptor(respond)))
	t.Cleanup(func() { c.Etcd.Close() })
	c.Etcd.Maintenance = clientv3.NewMaintenanceFromMaintenanceClient(pb.NewMaintenanceClient(c.Etcd.ActiveConnection()), c.Etcd)
	return c
}

// Any remaining member can hold the snapshot. Each additional one would push an older snapshot off its host.
func TestRemovalSavesOneSnapshot(t *testing.T) {
	for name, c := range map[string]struct{ fullDisks, refusals, want int }{
		"etcd refuses at first": {0, 2, 1}, "one disk is full": {1, 0, 1}, "all disks are full": {2, 0, 0},
	} {
		at, have, hosts, saved := layout.Systemd(), model.New("t"), map[model.HostID]host.Host{}, 0
		for i, id := range []model.HostID{"cp1", "cp2"} {
			h := hosttest.New(string(id))
			h.Handle(func(_ context.Context, cmd host.Cmd, stdin []byte) (host.Result, error) {
				if cmd.Unit != "snapshot" || i < c.fullDisks {
					return host.Result{}, errors.New("no space left on device")
				}
				saved++
				return hosttest.Framed(stdin, "output", "1 1 no ok "+at.Own.Snapshots+"/1.db\n{}\n")
			})
			hosts[id] = h
			have.Put(id, model.Host{Roles: model.EtcdHost, Reached: model.Is(true),
				Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true)}})
		}
		client := unsettledEtcd(t, c.refusals)
		e := remote.Env{Goal: &goal.Goal{Layout: at}, Have: have, Say: t.Logf, Listed: map[model.HostID]etcd.Member{"cp3": {ID: 3}},
			On: func(id model.HostID) host.Host { return hosts[id] }, Etcd: func(context.Context) (*etcd.Client, error) { return client, nil }}
		err := remote.ErrNotYet
		for errors.Is(err, remote.ErrNotYet) {
			err = RemoveMember{Host: precond.On("cp3", &model.Host{})}.Do(t.Context(), e)
		}
		if saved != c.want || (err == nil) != (c.want > 0) {
			t.Errorf("%s: %d snapshots, %v", name, saved, err)
		}
	}
}
