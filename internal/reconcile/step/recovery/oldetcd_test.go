package recovery

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/testenv"
)

// An old etcd starts on data that a newer etcdutl has restored or recovered, and its cluster can grow and shrink afterwards.
func TestOldEtcd(t *testing.T) {
	t.Parallel()
	for i, v := range artifacttest.OldEtcd {
		t.Run(v.Etcd, func(t *testing.T) {
			t.Parallel()
			o := newOldEtcd(t, v, fmt.Sprintf("127.%d.%d.1", 130+i, os.Getpid()%250))
			o.restart()
			o.put("saved")
			snapshot := strings.Fields(o.sh(etcd.SnapshotScript(o.at), "save", o.dir+"/snapshots", "1", "1"))[4]
			o.put("lost")
			o.surveyFindsV2Keys()
			o.replace("restored", snapshot, host.Sum(testenv.ReadFile(t, snapshot)))
			o.expect(1000, map[string]int64{"saved": 1, "lost": 0})
			o.restart()
			o.expect(1000, map[string]int64{"saved": 1})
			_, killSecond := o.join("second")

			o.put("last")
			killSecond()
			o.listsOnlyLocally()
			o.replace("recovered")
			o.expect(2000, map[string]int64{"saved": 1, "last": 1})
			o.maintain()
			third, _ := o.join("third")
			first := testenv.Must(o.c.Status(t.Context())).ID
			testenv.Check(t, o.c.MoveLeader(t.Context(), testenv.Must(third.Status(t.Context())).ID))
			o.retry("remove a member", func(ctx context.Context) error { return third.Remove(ctx, first) })
			o.c = third
			o.expect(2000, map[string]int64{"saved": 1, "last": 1})
		})
	}
}

// oldEtcd is a host whose files are in a temporary directory.
type oldEtcd struct {
	t                  *testing.T
	version, dir, peer string
	replayAt           string // the temporary member's address, which the certificate does not name
	at                 layout.Layout
	tls                *tls.Config
	c                  *etcd.Client
	kill               func()
	hadLearner         bool
}

func newOldEtcd(t *testing.T, v artifact.Versions, replayAt string) *oldEtcd {
	keys, dir, at := pkitest.Keys(t), t.TempDir(), layout.Systemd()
	for _, name := range goal.EtcdBinaries {
		testenv.Check(t, os.Symlink(artifacttest.Binary(t, v, name), dir+"/"+name))
	}
	node := topology.Node{Name: "cp1", Address: layout.Loopback, Etcd: true}
	for _, leaf := range testenv.Must(pki.Leaves(node, pki.Inputs{Layout: at.PKI})) {
		if leaf.Name == pki.EtcdPeer {
			cert, key := pkitest.Issue(t, keys, leaf, time.Now())
			at.PKI.EtcdClient.Cert = testenv.WriteFile(t, dir+"/crt", cert, 0o600)
			at.PKI.EtcdClient.Key = testenv.WriteFile(t, dir+"/key", key, 0o600)
		}
	}
	at.PKI.EtcdCA.Cert = testenv.WriteFile(t, dir+"/ca", keys.EtcdCA.Cert, 0o600)
	at.Bin, at.Etcd.Data, at.Own.Restore = dir, dir+"/cp1", dir+"/copy.db"
	at.Etcd.Log = at.Etcd.Member() + "/wal"
	at.Etcd.ClientPort, at.Etcd.MetricsPort = fmt.Sprint(testenv.FreeAddress(t).Port), fmt.Sprint(testenv.FreeAddress(t).Port)
	return &oldEtcd{t: t, version: v.Etcd, dir: dir, peer: "http://" + testenv.FreeAddress(t).String(), replayAt: replayAt, at: at,
		tls: testenv.Must(pki.EtcdTLS(keys, time.Now())), kill: func() {}}
}

func (o *oldEtcd) retry(what string, f func(context.Context) error) {
	o.t.Helper()
	testenv.Eventually(o.t, time.Minute, what, func() error { return f(o.t.Context()) })
}

func (o *oldEtcd) start(name, client, peer string, flags ...string) (c *etcd.Client, kill func()) {
	cmd := exec.Command(o.dir+"/etcd", append(flags, "--name="+name, "--data-dir="+o.dir+"/"+name, "--enable-v2",
		"--listen-client-urls=https://"+client, "--advertise-client-urls=https://"+client, "--cert-file="+o.dir+"/crt",
		"--key-file="+o.dir+"/key", "--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer)...)
	testenv.Start(o.t, cmd)
	c = testenv.Must(etcd.Connect(o.t.Context(), host.Local(name), o.tls, client))
	o.t.Cleanup(func() { c.Close() })
	o.retry(name+" responds", func(ctx context.Context) error { _, err := c.Status(ctx); return err })
	return c, func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
}

func (o *oldEtcd) restart() {
	o.kill()
	o.c, o.kill = o.start("cp1", layout.Loopback+":"+o.at.Etcd.ClientPort, o.peer, "--initial-cluster=cp1="+o.peer)
	o.retry("cp1 serves", o.c.Health)
}

func (o *oldEtcd) sh(script string, args ...string) string {
	o.t.Helper()
	cmd := exec.Command("sh", append([]string{"-s", "--"}, args...)...)
	cmd.Stdin = strings.NewReader(script)
	return string(testenv.Run(o.t, cmd))
}

// put writes twice, because the log records that an entry is committed only with the next one.
func (o *oldEtcd) put(key string) {
	for range 2 {
		testenv.Must(o.c.Etcd.Put(o.t.Context(), key, "value"))
	}
}

func (o *oldEtcd) expect(above int64, counts map[string]int64) {
	o.t.Helper()
	for key, count := range counts {
		if r, err := o.c.Etcd.Get(o.t.Context(), key); err != nil || r.Count != count || r.Header.Revision <= above {
			o.t.Fatalf("%s: got %v, %v; want %d keys and a revision above %d", key, r, err, count, above)
		}
	}
}

// replace kills the member, and starts it on data from recover.sh.
func (o *oldEtcd) replace(token string, snapshot ...string) {
	o.kill()
	vars := strings.ReplaceAll("AT_MANIFESTS=@ CLIENT_CERT=@/crt CLIENT_KEY=@/key SERVER_CERT=@/crt SERVER_KEY=@/key PEER_CERT=@/crt "+
		"PEER_KEY=@/key IP_LOOPBACK="+o.replayAt+"\nsystemctl() { echo inactive; }\nsync() { :; }\n", "@", o.dir)
	args := append([]string{"stage", "id", "cp1", o.peer, token, "1000"}, snapshot...)
	// Before 3.4.14, --force-new-cluster panics on a log that adds a learner (etcd#12288), so only the database is used.
	if out := o.sh(recoverVerbs(o.at, vars+recoverScript), args...); out != map[bool]string{true: "bare\n"}[o.hadLearner] {
		o.t.Errorf("recover.sh printed %q", out)
	}
	testenv.Check(o.t, os.RemoveAll(o.at.Etcd.Member()), os.Rename(o.at.Etcd.Data+"/.quorate-recovery-id/member", o.at.Etcd.Member()))
	o.restart()
	s := testenv.Must(o.c.Status(o.t.Context()))
	if etcd.HexCluster(s.ClusterID) != etcd.NewClusterID(token, o.peer) || s.Version != o.version {
		o.t.Errorf("the %s member reports %+v", token, s)
	}
}

func (o *oldEtcd) join(name string) (*etcd.Client, func()) {
	peer, learners := "http://"+testenv.FreeAddress(o.t).String(), release.EtcdFirstLearner.In(o.version)
	if !release.EtcdLearners.In(o.version) {
		_, err := o.c.AddLearner(o.t.Context(), peer)
		testenv.Contains(o.t, fmt.Sprint(err), "has no learners")
	}
	var m etcd.Member
	if o.hadLearner = learners; learners {
		m = testenv.Must(o.c.AddLearner(o.t.Context(), peer))
	} else {
		testenv.Check(o.t, o.c.AddVoter(o.t.Context(), peer))
		o.listsOnlyLocally()
	}
	c, kill := o.start(name, testenv.FreeAddress(o.t).String(), peer, "--initial-cluster-state=existing",
		"--initial-cluster=cp1="+o.peer+","+name+"="+peer)
	if learners {
		o.retry("promote "+name, func(ctx context.Context) error { return o.c.Promote(ctx, m.ID) })
	}
	o.retry(name+" serves", c.Health)
	if list, err := c.Members(o.t.Context()); len(list) != 2 {
		o.t.Fatalf("members: %v, %v", list, err)
	}
	return c, kill
}

func (o *oldEtcd) listsOnlyLocally() {
	ctx, cancel := context.WithTimeout(o.t.Context(), 500*time.Millisecond)
	defer cancel()
	if _, err := o.c.Members(ctx); err == nil || len(testenv.Must(o.c.MembersLocal(o.t.Context()))) != 2 {
		o.t.Error("without quorum, only the local member list must be available")
	}
}

func (o *oldEtcd) surveyFindsV2Keys() {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: o.tls, DisableKeepAlives: true}}
	for _, written := range []bool{false, true} {
		o.kill()
		d, err := etcd.SurveyDisk(o.t.Context(), hosttest.Local("cp1"), o.at)
		if o.restart(); err != nil || d.V2 != written || d.Index == 0 || d.Problem != "" {
			o.t.Errorf("v2 keys were written: %t; the survey finds %+v, %v", written, d, err)
		}
		if data, err := etcd.V2Data(o.t.Context(), hosttest.Local("cp1"), o.at); err != nil || strings.Contains(data, "/coreos.com") != written {
			o.t.Errorf("v2 keys were written: %t; the member serves %q, %v", written, data, err)
		}
		url := o.at.Etcd.ClientURL(layout.Loopback) + "/v2/keys/coreos.com/network/config?value=x"
		resp := testenv.Must(client.Do(testenv.Must(http.NewRequest(http.MethodPut, url, nil))))
		if resp.Body.Close(); resp.StatusCode/100 != 2 {
			o.t.Fatalf("writing a v2 key returned %s", resp.Status)
		}
		o.put("lost") // a single old member acknowledges its last write before it has saved it (etcd#14370)
	}
}

// maintain goes through the remedy for a full database.
func (o *oldEtcd) maintain() {
	ctx := o.t.Context()
	testenv.Must(etcdserverpb.NewMaintenanceClient(o.c.Etcd.ActiveConnection()).Alarm(ctx,
		&etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: etcdserverpb.AlarmType_NOSPACE}))
	s := testenv.Must(o.c.Status(ctx))
	if len(s.Alarms) != 1 || s.Applied == 0 || len(s.Errors) > 0 {
		o.t.Fatalf("with an alarm, the status is %+v", s)
	}
	testenv.Must(o.c.Compact(ctx))
	testenv.Check(o.t, o.c.Health(ctx), o.c.Defragment(ctx), o.c.Disarm(ctx, s.Alarms[0]))
	testenv.Must(o.c.Snapshot(ctx, new(strings.Builder)))
}
