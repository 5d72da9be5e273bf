package hoststate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// parsed returns the state of a host that has been up for an hour.
func parsed(units string, frames ...string) *State {
	f := host.NewFrames()
	head := []string{"state clock", fmt.Sprint(now.Unix(), "\n3600.00\n1000000"), "state units", units, "state end", "",
		"state manifests", "/m", "state expected", "kubelet.service"}
	return Parse(testenv.Must(f.Parse(f.Print(append(head, frames...)...))))
}

func unit(name, active, sub, file string) string {
	return fmt.Sprintf("Id=%s.service\nLoadState=loaded\nActiveState=%s\nSubState=%s\nUnitFileState=%s\n\n", name, active, sub, file)
}

func journal(secondsAgo int, message string) string {
	return now.Add(-time.Duration(secondsAgo)*time.Second).Format("2006-01-02T15:04:05-0700") + " w1 kubelet[7]: " + message + "\n"
}

func problems(s *State) string {
	return strings.Join(lists.Map(s.Failing(), func(v Service) string { return v.Name + " " + v.Problem }), "; ")
}

func TestFailingServices(t *testing.T) {
	running := unit("kubelet", "active", "running", "enabled")
	const lease = `E0301 11:59:00.000000 7 controller.go:145] "Failed to ensure lease exists, will retry" err="Unauthorized"`
	manifests := []string{"state files", "81a4 0:0 9 1 1 /m/kube-apiserver.yaml\n81a4 0:0 9 1 1 /m/kube-scheduler.yaml",
		"state directories", "/m"}

	for name, c := range map[string]struct {
		state *State
		want  string
	}{
		"an unused unit": {parsed(running + unit("nginx", "inactive", "dead", "disabled")), ""},
		"a disabled kubelet": {parsed(unit("kubelet", "inactive", "dead", "disabled")),
			"kubelet is inactive (dead), and kubelet.service is disabled"},
		"the runtime first": {parsed(unit("kubelet", "activating", "auto-restart", "enabled") +
			unit("containerd", "failed", "failed", "enabled")),
			"containerd has failed; kubelet keeps exiting"},
		"a lost Lease": {parsed(running, "state log kubelet.service", journal(16, lease)+journal(9, lease)+journal(2, lease)),
			"kubelet is running, but reports that it cannot work"},
		"a regained Lease":   {parsed(running, "state log kubelet.service", journal(44, lease)+journal(37, lease)+journal(30, lease)), ""},
		"one failed renewal": {parsed(running, "state log kubelet.service", journal(2, lease)), ""},
		"a closed port":      {parsed(running, "state health kubelet", "closed"), "kubelet is running, but does not listen on any port"},
		"a rejected client":  {parsed(running, "state health kubelet", "Unauthorized\n401 0"), ""},
		"a failed health check": {parsed(running, "state health kubelet", "[+]ping ok\n[-]syncloop failed: reason withheld\n\n500 0"),
			"kubelet fails its health check: syncloop"},
		"static pods": {parsed(running, append(manifests, "state processes", "5 kube-scheduler T 100")...),
			"kube-apiserver is not running; kube-controller-manager is not running, and /m/kube-controller-manager.yaml does not exist; " +
				"kube-scheduler is suspended by a signal"},
	} {
		if got := problems(c.state); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLastWordsComeFirst(t *testing.T) {
	const noise = `E0301 11:59:00.000000 7 reflector.go:1] "Failed to watch" port=%d`
	log := journal(9, fmt.Sprintf(noise, 1)) + journal(8, `E0301 11:59:52.000000 7 run.go:72] "command failed" err="bad"`) +
		journal(7, fmt.Sprintf(noise, 2)) + "2026-03-01T11:59:55+00:00 w1 systemd[1]: kubelet.service: Failed with result 'exit-code'.\n" +
		"2026-03-01T11:59:55+0000 w1 systemd[1]: kubelet.service: main process exited, code=exited, status=1/FAILURE\n"

	s := parsed(unit("kubelet", "activating", "auto-restart", "enabled"), "state log kubelet.service", log)

	got := lists.Map(s.Services[0].Errors, func(e LoggedError) string { return fmt.Sprint(e.Count, "x ", e.Text) })
	if want := `1x "command failed" err="bad"|2x "Failed to watch" port=2`; strings.Join(got, "|") != want {
		t.Errorf("got %q", got)
	}
}

func TestErrorOfAControlProcessIsNotHiddenByItsExit(t *testing.T) {
	const (
		systemd = "2026-03-01T11:59:55+00:00 w1 systemd[1]: "
		exit    = "kubelet.service: Control process exited, code=exited, status=1/FAILURE"
		module  = `2026/03/01 11:59:55 [emerg] 7#7: dlopen() "/m.so" failed`
		syntax  = `nginx: [emerg] unknown directive "steam"`
	)
	for want, log := range map[string]string{
		exit:           "",
		syntax:         journal(5, syntax) + journal(5, "nginx: configuration file /n.conf test failed"),
		"cannot mount": journal(5, "cannot mount"),
		module:         journal(5, module) + journal(5, "nginx: configuration file /n.conf test failed"),
	} {
		log += systemd + exit + "\n" + systemd + "kubelet.service: Failed with result 'exit-code'.\n"

		got := parsed(unit("kubelet", "activating", "auto-restart", "enabled"), "state log kubelet.service", log).Services[0].Errors
		if !got[0].Fatal || got[0].Text != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestLogFormats(t *testing.T) {
	for _, line := range []string{
		`2026-03-01T12:00:00.123456789Z stderr F {"level":"fatal","ts":"x","msg":"failed to start","error":"no space"}`,
		`{"log":"F0301 12:00:00.000000 1 main.go:1] failed to start: no space\n","stream":"stderr","time":"2026-03-01T12:00:00.1Z"}`,
		`2026-03-01T13:00:00+0100 cp1 etcd[9]: time="x" level=fatal msg=failed to start: no space`,
	} {
		e, ok := parseLine(line)
		if !ok || !e.Fatal || e.Text != "failed to start: no space" || !e.Last.Truncate(time.Second).Equal(now) {
			t.Errorf("%s\nis read as %+v", line, e)
		}
	}
}

func TestRemovedEtcdIsDownUnlessTheAPIServerUsesAnother(t *testing.T) {
	const record = `{"format": 1, "files": {"/m/etcd.yaml": {}, "/m/kube-apiserver.yaml": {"text": "- --etcd-servers=https://here"}}}`
	for servers, isDown := range map[string]bool{"https://here": true, "https://there,https://here": true, "https://there": false} {
		s := parsed(unit("kubelet", "active", "running", "enabled"), "state record", record, "state directories", "/m",
			"state files", "81a4 0:0 9 1 1 /m/kube-apiserver.yaml", "state text /m/kube-apiserver.yaml", "- --etcd-servers="+servers)

		if strings.Contains(problems(s), "etcd is not running") != isDown {
			t.Errorf("with %s: %s", servers, problems(s))
		}
	}
}

func TestContainerdUsesItsDefaultConfiguration(t *testing.T) {
	s := parsed("ExecStart={ path=/usr/bin/containerd ; }\n"+unit("containerd", "failed", "failed", "enabled"),
		"state files", "81a4 0:0 9 1 1 "+usual.Containerd.Config)

	if users := s.UsersOf(usual.Containerd.Config); len(users) != 1 {
		t.Errorf("it is used by %v", users)
	}
}

func TestUnitThatRunsAgainKeepsItsLastWords(t *testing.T) {
	const failure = `"Error starting controllers" err="invalid CIDR address"`
	log := journal(30, "E0301 11:59:30.000000 7 a.go:1] harmless") + journal(21, "E0301 11:59:39.000000 7 a.go:1] "+failure) +
		"2026-03-01T11:59:39+00:00 w1 systemd[1]: kubelet.service: Failed with result 'exit-code'.\n"
	restarted := "NRestarts=1\nExecMainStartTimestampMonotonic=3585000000\n" + unit("kubelet", "active", "running", "enabled")

	got := parsed(restarted, "state log kubelet.service", log).Services[0].Errors
	if len(got) != 1 || !got[0].Fatal || got[0].Text != failure {
		t.Errorf("got %+v", got)
	}
}
