package recovery

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestSnapshotsAsPeopleKeepThem(t *testing.T) {
	plain, ob := scratchtest.Empty(t), damaged("cp1 cp2 cp3")
	ob.Goal = observetest.Outside(t, "api.example:6443")
	keys, err := pki.NewShared(pki.Options{Now: time.Now})
	archive, errTar := files.Collect(keys, ob.Goal.Layout).Tar(time.Now())
	want, _, errSum := localfile.Digest(plain)
	if err := errors.Join(err, errTar, errSum, os.WriteFile(plain+".keys.tar", archive, 0o600)); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Dir(plain)
	t.Chdir(dir)
	testenv.Run(t, exec.Command("sh", "-ec", `tar czf all.tgz *; head -c 9000 "$0" >cut.db`, plain))
	found := Survey{ob: ob, hosts: map[model.HostID]host.Host{"cp1": hosttest.Local("cp1"), "cp2": hosttest.Local("cp2")}}
	e := engine.New(ob.Goal.File, ob.Goal.Artifacts, found.hosts)
	open := func(given string) *Request {
		r := &Request{Snapshot: given, Host: "cp1", Command: spell}
		t.Cleanup(r.Close)
		if err := r.openBackup(t.Context(), e, ob.Goal.File, found.hosts); err != nil {
			t.Fatal(err)
		}
		return r
	}
	for given, uploaded := range map[string]bool{plain: true, "all.tgz": true, "cp1:" + plain: false, "cp2:" + plain: true,
		"cp1:" + dir + "/all.tgz": true} {
		do, _, err := open(given).chooseSnapshot(t.Context(), found)
		if err != nil || do.At != "cp1" || do.From != given || do.Snapshot != want || (do.Path == "") != uploaded {
			t.Errorf("%s: %+v: %v", given, do, err)
		}
		if sum, _, _ := localfile.Digest(do.File); uploaded && sum != want {
			t.Errorf("%s: another file would be uploaded", given)
		}
	}
	for given, other := range map[string]string{dir + "/cut.db": plain, "cp2:" + dir + "/cut.db": "cp2:" + plain} {
		if _, _, err := open(given).chooseSnapshot(t.Context(), found); !errors.Is(err, ErrRefused) ||
			!strings.Contains(err.Error(), " is "+other+" (") {
			t.Errorf("%s: %v", given, err)
		}
	}

	ob.Shared = nil // no host has the keys
	if r := open("all.tgz"); r.noBackup != nil {
		t.Errorf("the keys in a local archive: %v", r.noBackup)
	}
	if r := open("cp2:" + dir + "/all.tgz"); !r.fetchKeys(t.Context(), e, ob) {
		t.Errorf("the keys in an archive on a host: %v", r.noBackup)
	}
}
