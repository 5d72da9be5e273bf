package nodes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/testenv"
)

// Attack: someone gets hold of a removed host, and looks for the cluster's keys in its backups. Another cluster's keys are left for the
// user to remove.
func TestDestroyKeys(t *testing.T) {
	const pem = "-----BEGIN PRIVATE KEY-----\n"
	dir := t.TempDir()
	put := func(path, text string) {
		t.Helper()
		testenv.CreateFile(t, filepath.Join(dir, path), text, 0o600)
	}
	ours := map[string]string{"pki/ca.crt": "our ca", "pki/ca.key": pem + "ca", "pki/sa.key": pem + "sa",
		"pki/encryption.yaml": "apiVersion: x\nkind: EncryptionConfiguration\n"}
	kubernetes := filepath.Join(dir, "kubernetes")
	var sums []string
	for path, text := range ours {
		sums = append(sums, fmt.Sprintf("%x", sha256.Sum256([]byte(text))))
		put("kubernetes/"+path, text)
		put("kept/1"+kubernetes+"/"+path, text)
	}
	put("kubernetes/pki/apiserver-etcd-client.key", pem+"leaf")
	put("kubernetes/scheduler.conf", "users:\n- user:\n    client-key-data: xyz\n")
	put("kubernetes/audit-policy.yaml", "kind: Policy")
	put("kept/2"+kubernetes+"/pki/apiserver.key", pem+"an older leaf")
	put("kept/foreign"+kubernetes+"/pki/ca.crt", "another ca")
	put("kept/foreign"+kubernetes+"/pki/ca.key", pem+"another")
	put("kept/foreign"+kubernetes+"/pki/sa.key", ours["pki/sa.key"]) // a copy of ours among them
	put("kept/foreign/var/lib/etcd/member/snap/db", "lost writes")
	put("tar/"+strings.TrimPrefix(kubernetes, "/")+"/pki/ca.key", ours["pki/ca.key"])
	put("backup/hosts/cp1"+kubernetes+"/pki/ca.key", ours["pki/ca.key"])
	put("snapshots/1.db", "snapshot")
	put("snapshots/2.db.keys.tar", "no tar")
	testenv.Run(t, exec.Command("tar", "-C", dir+"/tar", "-cf", dir+"/snapshots/1.db.keys.tar", "."))
	testenv.Run(t, exec.Command("tar", "-C", dir+"/tar", "-cf", dir+"/snapshots/1.db.keys.tar",
		strings.TrimPrefix(kubernetes, "/")+"/pki/ca.key"))
	_, text, _ := strings.Cut(cleanText, "# destroy FILE")
	text, _, _ = strings.Cut(text, "# remove_managed PATH")
	text = "set -u\nfound=\nto_destroy=\" $* \"\ndie() { echo \"$1\" >&2; exit 1; }\nAT_KUBERNETES=" + kubernetes + " AT_PKI=" +
		kubernetes + "/pki AT_CA_CERT=" + kubernetes +
		"/pki/ca.crt AT_CA_KEY=" + kubernetes + "/pki/ca.key AT_ENCRYPTION=" + kubernetes + "/pki/encryption.yaml AT_KEPT=" + dir +
		"/kept AT_STATE=" + dir + " AT_SNAPSHOTS=" + dir + "/snapshots\n#" + text + "destroy_keys\n"
	cmd := exec.Command("sh", append([]string{"-s"}, sums...)...)
	cmd.Stdin = strings.NewReader(text)
	out := testenv.Run(t, cmd)
	var left []string
	if err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() && !strings.HasPrefix(path, dir+"/tar/") {
			left = append(left, strings.ReplaceAll(strings.TrimPrefix(path, dir+"/"), dir, ""))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	want := []string{"kept/1/kubernetes/pki/ca.crt", "kept/foreign/kubernetes/pki/ca.crt", "kept/foreign/kubernetes/pki/ca.key",
		"kept/foreign/var/lib/etcd/member/snap/db", "kubernetes/audit-policy.yaml", "kubernetes/pki/ca.crt", "snapshots/1.db",
		"snapshots/2.db.keys.tar"}
	if !slices.Equal(left, want) {
		t.Errorf("left are\n%s", strings.Join(left, "\n"))
	}
	if got := string(out); !strings.Contains(got, "destroyed 12 files with keys") ||
		!strings.Contains(got, "left "+dir+"/snapshots/2.db.keys.tar") {
		t.Errorf("it said %s", got)
	}
}

// A host's keys are destroyed only after another host's were read in this run.
func TestKeysAreReadElsewhereFirst(t *testing.T) {
	at := layout.Systemd()
	ours := pkitest.Keys(t)
	others := pkitest.Keys(t)
	for name, x := range map[string]struct {
		on   *pki.Shared // what cp2 has
		keep bool
		ran  bool
	}{"read": {&ours, false, true}, "others": {&others, false, false}, "none": {nil, false, false}, "kept": {nil, true, true}} {
		cp1, cp2 := hosttest.New("cp1"), hosttest.New("cp2")
		if x.on != nil {
			for _, f := range x.on.Files(at.PKI) {
				cp2.Put(f.Path, string(f.Content))
			}
		}
		var args []string
		cp1.Handle(func(_ context.Context, c host.Cmd, in []byte) (host.Result, error) {
			args = c.Args[len(c.Args)-1:]
			return hosttest.Framed(in, "output", "")
		}, "sh")
		have := model.New("prod")
		for _, id := range []model.HostID{"cp1", "cp2"} {
			have.Put(id, model.Host{Roles: model.ControlPlane, Reached: model.Is(true), Keys: model.Is(model.SharedKeys)})
		}
		e := remote.Env{Host: cp1, Goal: &goal.Goal{File: &spec.Cluster{}, Layout: at, Want: model.New("prod")}, Have: have, Shared: &ours,
			Say:  func(string, ...any) {},
			Keep: func(string, string) {}, On: func(id model.HostID) host.Host {
				return map[model.HostID]host.Host{"cp1": cp1, "cp2": cp2}[id]
			}}
		err := Clean{precond.On("cp1", &model.Host{}), x.keep, model.OwnUnits}.Do(t.Context(), e)
		if (err == nil) != x.ran || (len(args) > 0) != x.ran || err != nil && !strings.Contains(err.Error(), "--keep-keys") {
			t.Errorf("%s: ran with %q, %v", name, args, err)
		}
		if x.ran && (len(args[0]) == 64) == x.keep {
			t.Errorf("%s: it ran with %q", name, args)
		}
	}
}

// The key of an adopted etcd unit's CA may exist only on dedicated members, and is verified on one that remains.
func TestEtcdCAKeyIsReadOnAMember(t *testing.T) {
	at := layout.Systemd()
	at.PKI.EtcdUnit = true
	shared := pkitest.Keys(t)
	cp, member := hosttest.New("cp1"), hosttest.New("e1")
	for _, f := range shared.Files(at.PKI) {
		if f.Path == at.PKI.EtcdCA.Key {
			member.Put(f.Path, string(f.Content))
		} else {
			cp.Put(f.Path, string(f.Content))
		}
	}
	have := model.New("prod")
	have.Put("cp1", model.Host{Roles: model.ControlPlane, Reached: model.Is(true), Keys: model.Is(model.SharedKeys)})
	have.Put("e1", model.Host{Roles: model.EtcdHost, Reached: model.Is(true),
		Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true)}})
	e := remote.Env{Goal: &goal.Goal{Layout: at}, Have: have, Shared: &shared,
		On: func(id model.HostID) host.Host { return map[model.HostID]host.Host{"cp1": cp, "e1": member}[id] }}
	for leaving, verified := range map[model.HostID]bool{"w1": true, "e1": false} {
		if _, _, err := (Clean{Host: precond.On(leaving, &model.Host{})}).readBack(t.Context(), e); (err == nil) != verified {
			t.Errorf("while %s leaves: %v", leaving, err)
		}
	}
}

// The snapshot that precedes the destruction of a removed member's data comes from a follower, after that member has been stopped.
func TestSnapshotSparesTheLeader(t *testing.T) {
	at, dir := layout.Systemd(), t.TempDir()
	at.UnitDir = dir
	shared, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"etcd.service": "X-Quorate=prod\n", "systemctl": "#!/bin/sh\necho \"$@\" >\"$0.ran\"\n"} {
		testenv.WriteFile(t, filepath.Join(dir, name), text, 0o755)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	have, hosts := model.New("prod"), map[model.HostID]host.Host{}
	var asked []string
	for _, id := range []model.HostID{"cp2", "cp3"} {
		h := hosttest.New(string(id))
		for _, f := range shared.Files(at.PKI) {
			h.Put(f.Path, string(f.Content))
		}
		h.Handle(func(context.Context, host.Cmd, []byte) (host.Result, error) {
			ran, _ := os.ReadFile(filepath.Join(dir, "systemctl.ran"))
			asked = append(asked, fmt.Sprintf("%s after %s", id, ran))
			return host.Result{}, os.ErrClosed
		}, "sh")
		hosts[id] = h
		have.Put(id, model.Host{Roles: model.ControlPlane | model.EtcdHost, Reached: model.Is(true), Keys: model.Is(model.SharedKeys),
			Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true)}})
	}
	have.Leader = "cp2"
	e := remote.Env{Host: hosttest.Local("cp1"), Goal: &goal.Goal{Layout: at, Want: model.New("prod")}, Have: have, Shared: &shared,
		DataOf: "c1", LivingEtcd: "c1", Say: func(string, ...any) {}, On: func(id model.HostID) host.Host { return hosts[id] }}
	_, err = Clean{Host: precond.On("cp1", &model.Host{})}.seenElsewhere(t.Context(), e)
	if want := []string{"cp3 after stop etcd.service\n", "cp2 after stop etcd.service\n"}; err != nil || !slices.Equal(asked, want) {
		t.Errorf("snapshots were requested from %q, %v", asked, err)
	}
}
