package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/testenv"
)

// standing returns an adopted cluster whose control plane node cp2 is set up, and has this machine's files. w1 runs the given pods.
func standing(t *testing.T, pods string, saved ...files.Host) Survey {
	s, _ := lostCluster(t, noEndpoint, "https://192.0.2.2:6443", saved...)
	s.ob.Have.Edit("cp2", func(h *model.Host) {
		h.Keys, h.Components[model.Etcd].Disk = model.Is(model.SharedKeys), model.Is("installed")
	})
	for id, running := range map[model.HostID]string{"cp2": "", "w1": pods} {
		fake := hosttest.New(string(id))
		fake.Handle(func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
			if c.What == "list the running pods" {
				return hosttest.Framed(in, "pods", running)
			}
			return hosttest.RunLocally(ctx, c, in)
		})
		s.hosts[id] = fake
	}
	return s
}

func choose(t *testing.T, s Survey, r Request) (goal.Recovery, string, error) {
	r.Whole, r.Command, r.source = true, spell, newSource(r.Snapshot, s.hosts)
	t.Cleanup(r.Close)
	do, from, err := r.choose(t.Context(), s)
	if err != nil {
		return do, "", err
	}
	return do, s.Text(do, from) + strings.Join(s.Warnings(do, from), "\n"), nil
}

func apiServer(node, version string) [2]string {
	return [2]string{"/registry/pods/kube-system/kube-apiserver-" + node, `{"metadata": {"labels": {"component": "kube-apiserver"},
"annotations": {"kubernetes.io/config.mirror": "1"}}, "spec": {"containers": [{"image": "example.com/kube-apiserver:` + version + `"}]}}`}
}

func controlPlane(name, address, version string) [2]string {
	return [2]string{"/registry/minions/" + name, fmt.Sprintf(`{"metadata": {"name": %q, "labels": {"node-role.kubernetes.io/control-plane": ""}},
"status": {"addresses": [{"type": "InternalIP", "address": %q}], "nodeInfo": {"kubeletVersion": %q}}}`, name, address, version)}
}

func TestEveryRouteHasTheSameChecks(t *testing.T) {
	other := testenv.Must(pki.NewShared(pki.Options{}))
	for want, entry := range map[string][2]string{
		"its CA certificate differs": {"/registry/configmaps/kube-system/kube-root-ca.crt", string(other.CA.Cert)},
		"is from Kubernetes v1.37.1": apiServer("cp2", "v1.37.1"),
	} {
		file := scratchtest.With(t, entry)
		for _, r := range []Request{{Snapshot: file}, {Snapshot: "cp2:" + file}, {Snapshot: "w1:" + file}, {Snapshot: file, Name: "a backup"}} {
			if _, _, err := choose(t, standing(t, ""), r); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", r.Snapshot, err, want)
			}
		}
	}
}

func TestKeyMismatchCanBeAccepted(t *testing.T) {
	other := testenv.Must(pki.NewShared(pki.Options{}))
	file := scratchtest.With(t, [2]string{"/registry/configmaps/kube-system/kube-root-ca.crt", string(other.CA.Cert)},
		[2]string{"/registry/secrets/a/a", "k8s:enc:aescbc:v1:lost:x"}, [2]string{"/registry/secrets/a/b", "k8s:enc:aescbc:v1:lost:x"})
	s := standing(t, "")
	s.ob.Shared.Encryption = other.Encryption
	_, text, err := choose(t, s, Request{Snapshot: file, AcceptKeyMismatch: true})
	testenv.Check(t, err)
	testenv.Contains(t, text, "you have accepted that", "its CA certificate differs", "lost of aescbc", "objects with that key: 2")
}

func TestRecoveryWarnsThatTheLogMayNotReplay(t *testing.T) {
	s := standing(t, "")
	s.data = map[model.HostID]etcd.DiskData{"cp2": {There: true}}
	var do goal.Recovery
	do.At = "cp2"
	testenv.Contains(t, s.Text(do, nil), "The last writes on cp2")
}

func TestCorruptAlarmIsNoticedBeforeARecovery(t *testing.T) {
	s := standing(t, "")
	s.data = map[model.HostID]etcd.DiskData{"cp2": {There: true}}
	s.ob.Etcd.Status = map[model.HostID]etcd.Status{"cp2": {ID: 2, Alarms: []etcd.Alarm{{Member: 2, Kind: etcd.Corrupt}}}}
	if _, err := (Request{Command: spell}).chooseMember(s); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "CORRUPT") {
		t.Errorf("got %v, want a refusal", err)
	}
	if _, err := (Request{Command: spell, Host: "cp2"}).chooseMember(s); err != nil {
		t.Errorf("with --host: %v", err)
	}

	file := scratchtest.With(t, [2]string{"a", ""})
	db := testenv.Must(bbolt.Open(file, 0o600, nil))
	alarm := etcdserverpb.AlarmMember{MemberID: 2, Alarm: etcdserverpb.AlarmType_CORRUPT}
	testenv.Check(t, db.Update(func(tx *bbolt.Tx) error {
		return testenv.Must(tx.CreateBucket([]byte("alarm"))).Put(testenv.Must(proto.Marshal(&alarm)), nil)
	}), db.Close())
	testenv.Contains(t, strings.Join(testenv.Must(readContents(file, s.ob)).warnings(), ""), "CORRUPT")
}

func TestWhatARestoreTells(t *testing.T) {
	moment := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	pod := func(name string, hostNetwork bool) [2]string {
		return [2]string{"/registry/pods/shop/" + name, fmt.Sprintf(`{"metadata": {"uid": "u"}, "spec": {"hostNetwork": %t}}`, hostNetwork)}
	}
	file := scratchtest.With(t, pod("kept", false), pod("rebooted", false), pod("agent", true), apiServer("cp2", "v1.35.1"),
		[2]string{"/registry/leases/kube-system/kube-scheduler", `{"spec": {"renewTime": "2026-01-02T03:04:05.000000Z"}}`})
	const running = "shop_kept_u %d\nshop_rebooted_u %d\nshop_agent_u %[2]d\nshop_new_u %[2]d\n"
	s := standing(t, fmt.Sprintf(running, moment.Unix()-60, moment.Unix()+60))
	do, text, err := choose(t, s, Request{Snapshot: "cp2:" + file})
	testenv.Check(t, err)
	lost, sandboxes, _ := strings.Cut(text, "The sandboxes")
	if do.Path != file || !strings.Contains(lost, moment.Local().Format(time.DateTime)) || !strings.Contains(lost, "shop/new on w1") ||
		!strings.Contains(lost, "The data is from Kubernetes v1.35.1") || !strings.HasSuffix(sandboxes, ":\n  shop/rebooted on w1") {
		t.Errorf("from %q:\n%s", do.Path, text)
	}
	s.ob.Goal.File.Spec.Network.CNI = "bridge"
	if _, text, _ := choose(t, s, Request{Snapshot: file}); strings.Contains(text, "shop/rebooted") {
		t.Errorf("the nodes keep their own allocations:\n%s", text)
	}
}

func TestResuming(t *testing.T) {
	const name, here = "the backup of prod (--at X)", "/backups"
	a, b := scratchtest.With(t, [2]string{"a", ""}), scratchtest.With(t, [2]string{"a", ""}, [2]string{"b", ""})
	backup := func(file, location string, relative bool) Request {
		return Request{Snapshot: file, Name: name, Location: location, Relative: relative}
	}
	const resumes, startsOver = "This resumes the interrupted recovery", "It starts over from"
	for title, c := range map[string]struct {
		second               Request
		swapped, old, byPath bool // old: the record is the first release's. byPath: the first run was of a file with the second's path
		want                 string
	}{
		"the same backup":           {second: backup(a, here, false), want: resumes + " on cp2 from " + name + " in /backups (revision 2)"},
		"an old record":             {second: backup(a, here, false), old: true, want: resumes + " on cp2 from " + name + " (revision 2)"},
		"a newer backup":            {second: backup(b, here, false), want: startsOver + " " + name + " in /backups (revision 3)"},
		"old, and a newer backup":   {second: backup(b, here, false), old: true, want: startsOver},
		"10m ago, later":            {second: backup(b, here, true), want: "pass --at 3"},
		"10m ago, elsewhere":        {second: backup(b, "/other", true), want: startsOver},
		"swapped, a newer backup":   {second: backup(b, here, false), swapped: true, want: "(revision 2). It has already replaced"},
		"swapped, an old record":    {second: backup(b, here, false), swapped: true, old: true, want: resumes},
		"swapped, another location": {second: backup(b, "/other", false), swapped: true, want: startsOver},
		"the file was replaced":     {second: Request{Snapshot: b}, byPath: true, want: startsOver},
		"the file is gone":          {second: Request{Snapshot: b + ".gone"}, byPath: true, want: "cannot be read now"},
	} {
		s := standing(t, "")
		first, _, err := choose(t, s, backup(a, here, false))
		testenv.Check(t, err)
		if c.old {
			first.Revision, first.Location = 0, ""
		} else if c.byPath {
			first.From, first.Location = c.second.Snapshot, ""
		}
		f := s.ob.Facts["cp2"]
		f.Recovery = &first.Recovery
		s.ob.Facts["cp2"] = f
		s.ob.Have.Edit("cp2", func(h *model.Host) {
			h.Etcd.Recovery = model.RecoveryState{Chosen: first.Model(), Staged: !c.swapped, InPlace: c.swapped}
		})
		do, text, err := choose(t, s, c.second)
		restarts := strings.HasPrefix(c.want, startsOver)
		if err != nil || !strings.Contains(text, c.want) || (do.ID != first.ID) != restarts || (do.Snapshot != first.Snapshot) != restarts {
			t.Errorf("%s: %v\n%s", title, err, text)
		}
	}
}

func TestVersionOfTheData(t *testing.T) {
	s := standing(t, "")
	version := func(entries ...[2]string) string {
		return s.dataVersion(testenv.Must(readContents(scratchtest.With(t, entries...), s.ob)))
	}
	lagging := controlPlane("cp2", "192.0.2.2", "v1.33.1")
	midway, unknown := version(apiServer("cp1", "v1.36.3"), apiServer("cp2", "v1.35.1"), lagging), version(lagging)
	s.ob.Goal.File.Spec.Adopted = nil
	if created := version(lagging); midway != "v1.35.1" || unknown != "" || created != "v1.33.1" {
		t.Errorf("in an upgrade: %q, adopted units: %q, created units: %q", midway, unknown, created)
	}
}

// The newest keys are from after an upgrade, and the data is from before it.
func TestRestoreBeforeAnUpgrade(t *testing.T) {
	upgraded, text := savedHost(), strings.ReplaceAll(savedManifest, "1.36.3", "1.37.1")
	upgraded.Files["/etc/kubernetes/manifests/kube-apiserver.yaml"] = files.File{Text: []byte(text)}
	pods, do := lostCluster(t, noEndpoint, "https://192.0.2.1:6443", upgraded)
	units, _ := lostCluster(t, handWritten, "https://api.example.com:6443", savedUnits(nil))
	units.ob.Goal.Backup.Bundle.ClusterFile = []byte("spec: {kubernetes: {version: v1.37.1}}")
	for _, s := range []Survey{pods, units} {
		for version, allowed := range map[string]bool{"v1.36.1": true, "v1.35.1": false, "": false} {
			old := contents{kubeadm: []byte("kubernetesVersion: v1.36.1"), version: version}
			if _, err := s.checkFiles(t.Context(), &do, old); (err == nil) != allowed {
				t.Errorf("data of %q: %v", version, err)
			}
		}
	}
}

func TestSnapshotFromBeforeAMove(t *testing.T) {
	s := standing(t, "")
	for address, want := range map[string]map[string]string{"198.51.100.2": {"cp2": "198.51.100.2"}, "192.0.2.2": nil, "192.0.2.21": nil} {
		do, _, err := choose(t, s, Request{Snapshot: scratchtest.With(t, controlPlane("cp2", address, ""))})
		if err != nil || !maps.Equal(do.Moved, want) {
			t.Errorf("at %s: %v, %v", address, do.Moved, err)
		}
		g := testenv.Must(goal.Build(s.ob.Goal.File, s.ob.Goal.Artifacts, map[model.HostID]goal.HostTraits{"cp2": {Moved: do.Moved}}))
		if edits := slices.Contains(slices.Collect(maps.Keys(g.Want.Addons)), "kube-proxy"); edits != (want != nil) {
			t.Errorf("at %s, kube-proxy's ConfigMap is edited: %t", address, edits)
		}
	}
}
