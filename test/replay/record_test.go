//go:build record

package replay

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe/collect"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/test/fleet"
)

// TestRecord creates a cluster on a lab, breaks it step by step, and records each state.
func TestRecord(t *testing.T) {
	quorate := func(args string) {
		testenv.Run(t, exec.Command("../../bin/quorate", strings.Fields(args)...))
	}
	dir := t.TempDir()
	quorate("lab up replay --quick --control-planes 3 --workers 1 --dir " + dir)
	t.Cleanup(func() { quorate("lab down replay") })
	quorate("apply --yes -f " + dir + "/replay.yaml")
	text, err := os.ReadFile(dir + "/replay.yaml")
	testenv.Check(t, err)
	lb, err := os.ReadFile("../../bin/quorate-lb")
	testenv.Check(t, err)

	r := recording{File: string(text), LBDigest: host.Sum(lb), Snapshots: map[string]snapshot{}}
	for _, step := range []struct{ state, command string }{
		{"healthy", "version"},
		{"apiserver-stopped", "lab exec replay/cp2 -- systemctl stop kube-apiserver"},
		{"host-off", "lab power-off replay/cp2 --hard"},
		{"quorum-lost", "lab exec replay/cp3 -- systemctl stop etcd"},
	} {
		quorate(step.command)
		time.Sleep(15 * time.Second) // for elections and health checks
		r.Snapshots[step.state] = r.record(t)
	}
	r.File = strings.ReplaceAll(r.File, dir+"/", "")
	plain, err := json.MarshalIndent(r, "", " ")
	testenv.Check(t, err)
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	testenv.Check(t, err)
	testenv.Check(t, os.WriteFile(recordingFile, encoder.EncodeAll(plain, nil), 0o644))
}

func (r recording) record(t *testing.T) snapshot {
	file, arts := r.load(t, r.File)
	hosts := map[model.HostID]host.Host{}
	for _, h := range file.Spec.Hosts {
		ssh := file.HostSSH(h)
		c := host.New(host.Config{Name: h.Name, Address: h.Address, Port: ssh.Port, User: ssh.User, KeyFile: ssh.KeyFile,
			KnownHostsFile: ssh.KnownHostsFile})
		defer c.Close()
		hosts[model.HostID(h.Name)] = c
	}
	ob, err := (&collect.Observer{File: file, Artifacts: arts, Hosts: hosts}).Observe(t.Context())
	testenv.Check(t, err)
	s := snapshot{At: time.Now(), Hosts: map[model.HostID]responses{}}
	s.Etcd.EtcdView, s.Etcd.Err = ob.Etcd, message(ob.Etcd.Err)
	s.API.APIView, s.API.Err = ob.API, message(ob.API.Err)

	// From here on each host runs one script at a time, so a recorder holds that script's output.
	taps := map[model.HostID]host.Host{}
	for id, h := range hosts {
		tapped := &fleet.Recorder{Host: h}
		err := inspect.Probe(t.Context(), tapped, ob.Goal, id, limits.SlowProbe).Err
		s.Hosts[id], taps[id] = responses{Inspect: withoutKeys(tapped.Last), Err: message(err)}, &fleet.Recorder{Host: h}
	}
	doctor.Gather(t.Context(), ob, taps, nil)
	for id, h := range s.Hosts {
		h.Doctor = withoutKeys(taps[id].(*fleet.Recorder).Last)
		s.Hosts[id] = h
	}
	return s
}

func withoutKeys(sections fleet.Response) map[string]string {
	for name, text := range sections {
		sections[name] = removeKeys(text)
	}
	return sections
}

func message(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
