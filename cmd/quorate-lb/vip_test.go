package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/lbtest"
	"quorate.dev/quorate/internal/lb/viptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The binary takes a virtual IP, hands it to its successor without a gap, and leaves nothing behind when the successor is killed.
func TestVirtualIP(t *testing.T) {
	t.Parallel() // it mostly waits
	viptest.Require(t)
	n, err := viptest.New(1)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	dir := t.TempDir()
	certs := lbtest.Certify(t, dir)
	var server *lbtest.Server
	if err := n.In(0, func() (err error) { server, err = lbtest.NewServer("cp1", certs, nil); return err }); err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	f := config.File{Ways: []config.Way{{
		Name: "api", Listen: []string{":8443"}, Check: config.Check{Kind: config.KindReadyz, CA: certs.CA},
		Backends: []config.Backend{{Name: "cp1", Address: server.Address}},
	}}, VIPs: []config.VIP{{Interface: viptest.Interface, VRID: 51, Addresses: []string{viptest.VIP4}, Peers: []string{n.Address(1).String()},
		Advert: config.Duration(time.Second)}}}.WithDefaults()
	text, err := f.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "lb.yaml")
	testenv.WriteFile(t, path, text, 0o600)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	said := func() string {
		text, _ := os.ReadFile(log.Name())
		return string(text)
	}
	cmd := n.Command(0, self, "-config", path, "-leaving", path+".leaving")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "QUORATE_LB_TEST=1"), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	until := func(what string, f func() bool) {
		t.Helper()
		for range 1500 {
			if f() {
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
		t.Fatalf("not within 30 s: %s\n%s", what, said())
	}
	until("it has the address", func() bool { return n.Has(0, viptest.VIP4) })
	if err := cmd.Process.Signal(syscall.SIGUSR2); err != nil {
		t.Fatal(err)
	}
	until("a new process has it", func() bool {
		if !n.Has(0, viptest.VIP4) {
			t.Fatalf("the address is away between two processes\n%s", said())
		}
		return strings.Contains(said(), "quorate-lb is exiting")
	})
	_ = cmd.Wait()
	if !n.Has(0, viptest.VIP4) {
		t.Fatalf("the old process took the address with it\n%s", said())
	}
	// Kill only the new process, to test its watchdog.
	out, err := exec.Command("pgrep", "-f", "-g", strconv.Itoa(cmd.Process.Pid), "--", "-config "+path).Output()
	if err != nil {
		t.Fatalf("the new process: %v\n%s", err, said())
	}
	if err := exec.Command("kill", append([]string{"-KILL"}, strings.Fields(string(out))...)...).Run(); err != nil {
		t.Fatal(err)
	}
	until("its guard takes the address off", func() bool { return !n.Has(0, viptest.VIP4) })
}
