package service

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

func unstamped() Service {
	return MadeService("kube-apiserver", Pods(layout.Kubeadm()), Made{Flags: map[string]string{"a": "b c"}}, nil,
		File{File: host.File{Path: "/etc/policy", Content: []byte("p")}},
		File{File: host.File{Path: "/etc/cold", Content: []byte("c")}, Cold: true})
}

// For a process without a stamp, HasRead gives a definite result only if it is certain, and is otherwise unknown.
func TestHasRead(t *testing.T) {
	s := unstamped()
	began := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	sums := map[string]string{}
	for _, f := range s.Rendered() {
		sums[f.Path] = host.Sum(f.Content)
	}
	for name, at := range map[string]struct {
		change func(*State, map[string]string)
		want   string // "", "no" or "unknown"
	}{
		"all as wanted":          {func(*State, map[string]string) {}, ""},
		"another command":        {func(s *State, _ map[string]string) { s.Argv = []string{"/bin/kube-apiserver"} }, "no"},
		"no command line":        {func(s *State, _ map[string]string) { s.Argv = nil }, "unknown"},
		"file changed later":     {func(s *State, _ map[string]string) { s.FileTimes["/etc/policy"] = began.Add(time.Minute) }, "no"},
		"file changed just then": {func(s *State, _ map[string]string) { s.FileTimes["/etc/policy"] = began }, "unknown"},
		"file not seen":          {func(s *State, _ map[string]string) { delete(s.FileTimes, "/etc/policy") }, "unknown"},
		"file is another":        {func(_ *State, sums map[string]string) { sums["/etc/policy"] = "x" }, "no"},
		"cold file is another": {func(s *State, sums map[string]string) {
			sums["/etc/cold"], s.FileTimes["/etc/cold"] = "x", began.Add(time.Minute)
		}, ""},
	} {
		state := State{Argv: []string{"/bin/kube-apiserver", "--a=b c"}, Started: began,
			FileTimes: map[string]time.Time{"/etc/policy": began.Add(-time.Hour)}}
		seen := map[string]string{}
		maps.Copy(seen, sums)
		at.change(&state, seen)
		has := s.HasRead(state, seen)
		got := map[bool]string{true: "", false: "no"}[has.Or(false)]
		if !has.Known() {
			got = "unknown"
		}
		if got != at.want || got != "" && has.Why() == "" {
			t.Errorf("%s: %q (%s), want %q", name, got, has.Why(), at.want)
		}
	}
}

func TestPodStates(t *testing.T) {
	// The host's uptime is 1000 s, and its clock reads 5000 s.
	pod := func(startTicks int) string { return fmt.Sprintf("etcd 7 %d 1000.50 5000.5", startTicks) }
	const exited = `{"containers":[{"createdAt":"1","metadata":{"name":"etcd","attempt":9}},{"createdAt":"2","metadata":{"name":"etcd","attempt":3}},
		{"createdAt":"3","metadata":{"name":"etcd","attempt":7},"labels":{"io.kubernetes.pod.uid":"9692aa0e-748e-11e8-8dfa-76d458035df6"}}]}`
	for name, at := range map[string]struct {
		manifests, pods, containers string
		want                        State
	}{
		"runs":           {"etcd", pod(50000), "", State{Installed: true, Up: true, Word: "active"}},
		"has just begun": {"etcd", pod(100000), "", State{Installed: true, Word: "active"}},
		"restarted":      {"etcd", pod(99600), exited, State{Installed: true, Word: "active", CrashLooping: true, Restarts: 3}},
		"waits to start": {"etcd", "", exited, State{Installed: true, Word: "not running", Moving: true, Restarting: true,
			CrashLooping: true, Restarts: 3}},
		"manifest is new": {"etcd", "", "", State{Installed: true, Word: "not running", Moving: true}},
		"is being ended":  {"", pod(50000), "", State{Up: true, Word: "active"}},
	} {
		frames := map[string]string{"manifests": at.manifests, "pods": at.pods, "containers": at.containers,
			"argv":   "/proc/7/cmdline:/bin/etcd\n/proc/71/cmdline:other\n/proc/7/cmdline:--name=x",
			"stamps": "/proc/7/environ:QUORATE_CONFIG=d\n/proc/7/environ:QUORATE_VERSION=3.6.8"}
		s := Read(frames, []Watch{{Name: "etcd"}})["etcd"]
		got := State{Installed: s.Installed, Up: s.Up, Word: s.Word, Moving: s.Moving, Restarting: s.Restarting, CrashLooping: s.CrashLooping,
			Restarts: s.Restarts}
		if fmt.Sprint(got) != fmt.Sprint(at.want) || !s.Pod {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, at.want)
		}
		if at.pods != "" && (s.Read != "d" || s.Version != "3.6.8" || s.PID != 7 || len(s.Argv) != 2) {
			t.Errorf("%s: of the process it is read %+v", name, s)
		}
	}
	if s := Read(map[string]string{"pods": pod(50000)}, []Watch{{Name: "etcd"}})["etcd"]; s.Started.Unix() != 4500 {
		t.Errorf("it began at %s", s.Started)
	}
}

// TestFreeKubelet simulates replacing etcd's pod. Nothing is stopped while the old etcd runs. Then the API server is stopped repeatedly,
// until there is a new etcd.
func TestFreeKubelet(t *testing.T) {
	dir := t.TempDir()
	output := dir + "/said"
	for name, text := range map[string]string{
		"systemd-run": `while [ "$1" != sh ]; do shift; done; exec "$@"`,
		"sleep":       `echo "sleep $1" >>` + output,
		"pidof":       `[ ! -e ` + output + ` ] || [ "$(grep -c stop ` + output + `)" = 2 ] && echo 4000000`,
		"crictl":      `case $* in *" ps "*) echo pod1 ;; *" inspect "*) ;; *) echo "$*" >>` + output + ` ;; esac`,
	} {
		testenv.WriteFile(t, dir+"/"+name, "#!/bin/sh\n"+text+"\n", 0o755)
	}
	k := StaticPods{Manifests: dir, Crictl: "crictl -r x", Kubelet: "kubelet", Etcd: "etcd", API: "kube-apiserver"}
	cmd := exec.Command("sh", "-euc", k.workloads()+k.unblockKubelet("etcd"))
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	testenv.Run(t, cmd)
	text, _ := os.ReadFile(output)
	stop := "-r x stop -t 1 pod1\n"
	if want := "sleep 8\n" + stop + "sleep 3\n" + stop + "sleep 3\n"; string(text) != want {
		t.Errorf("it did\n%swant\n%s", text, want)
	}
	if k.unblockKubelet("kube-scheduler") != "" {
		t.Error("another pod than etcd's needs no help")
	}
}

// A process's cgroup shows whether it runs in a container, whatever the runtime.
func TestContained(t *testing.T) {
	_, text, _ := strings.Cut(staticPodProbe, "contained() {")
	text, _, _ = strings.Cut(text, "\n}\n")
	text = "contained() {" + strings.Replace(text, `"/proc/$1/cgroup"`, `"$1"`, 1) + "\n}\n" + `contained "$1"`
	id, file := strings.Repeat("0a", 32), t.TempDir()+"/cgroup"
	for group, want := range map[string]bool{
		"/kubepods.slice/kubepods-pod1.slice/cri-containerd-" + id + ".scope":       true,
		"/kubepods.slice/kubepods-pod1.slice/crio-" + id + ".scope":                 true,
		"/kubepods.slice/kubepods-pod1.slice/crio-" + id + ".scope/container":       true,
		"/system.slice/containerd.service/kubepods-pod1.slice:cri-containerd:" + id: true,
		"/kubepods/burstable/pod1/" + id:                                            true,
		"/system.slice/etcd.service":                                                false,
		"/system.slice/etcd.service/container":                                      false,
	} {
		testenv.WriteFile(t, file, "0::"+group+"\n", 0o600)
		if got := exec.Command("sh", "-c", text, "sh", file).Run() == nil; got != want {
			t.Errorf("%s: %v", group, got)
		}
	}
}

func TestChangedSinceWithinASecond(t *testing.T) {
	process := exec.CommandContext(t.Context(), "sleep", "60")
	before := time.Now()
	testenv.Start(t, process)
	time.Sleep(300 * time.Millisecond)
	manifest := filepath.Join(t.TempDir(), "manifest")
	for at, want := range map[time.Time]bool{
		before.Add(-200 * time.Millisecond): false,
		time.Now():                          true,
		time.Now().Add(time.Hour):           false, // the clock was set back
	} {
		if err := errors.Join(os.WriteFile(manifest, nil, 0o600), os.Chtimes(manifest, at, at)); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", changedSince+`changed_since "$@"`, "sh",
			strconv.Itoa(process.Process.Pid), manifest).CombinedOutput()
		if (err == nil) != want || len(out) > 0 {
			t.Errorf("modified %s after the start: %v %s", at.Sub(before), err, out)
		}
	}
}

// withCommands runs a script with fake commands, and returns its output.
func withCommands(t *testing.T, script string, commands map[string]string) string {
	dir := t.TempDir()
	for name, text := range commands {
		testenv.WriteFile(t, filepath.Join(dir, name), "#!/bin/sh\n"+text+"\n", 0o755)
	}

	cmd := exec.CommandContext(t.Context(), "sh", "-euc", script)
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

func TestKubeletThatIsStartingIsNotRestarted(t *testing.T) {
	k := StaticPods{Manifests: t.TempDir(), Crictl: "crictl", Kubelet: "kubelet"}
	written := time.Now().Add(-time.Hour)
	testenv.Check(t, os.WriteFile(k.Path("etcd"), nil, 0o600), os.Chtimes(k.Path("etcd"), written, written))
	young := exec.CommandContext(t.Context(), "sleep", "60")
	testenv.Start(t, young)

	for name, tc := range map[string]struct {
		pid      int
		commands map[string]string
		want     string
	}{
		"starting": {young.Process.Pid, map[string]string{}, ""},
		"running":  {young.Process.Pid, map[string]string{"sed": "seq -s ' ' 19 -1 0"}, "restart kubelet\n"}, // it started at boot
		"stopped":  {0, map[string]string{}, "restart kubelet\n"},
	} {
		tc.commands["pidof"] = "exit 1"
		tc.commands["systemctl"] = fmt.Sprintf(`if [ "$1" = show ]; then echo MainPID=%d; else echo "$*"; fi`, tc.pid)
		if got := withCommands(t, k.Apply(Service{Name: "etcd"}, Start), tc.commands); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestDiagnosisShowsWhyThePodCannotBeCreated(t *testing.T) {
	const format = `E0110 00:01:57.762345    2650 pod_workers.go:190] "Error syncing pod, skipping" err=%q pod="kube-system/%s" podUID=%s`
	uid := strings.Repeat("a7", 16)
	cannotCreate := fmt.Sprintf(format, strings.Repeat("property ", 100)+"Unit x.slice already exists.", "etcd-cp1", uid)
	crashes := fmt.Sprintf(format, "CrashLoopBackOff", "etcd-cp1", uid)
	ofAJob := fmt.Sprintf(format, "ImagePullBackOff", "etcd-backup-x", "9692aa0e-748e-11e8-8dfa-76d458035df6")
	const script = "dockershim=docker\ndocker_logs() { echo earlier; }\ndiagnose_pod etcd"
	for name, tc := range map[string]struct{ pidof, journal, want string }{
		"not created":    {"exit 1", cannotCreate + "\n" + ofAJob, `^earlier\n"Error syncing.{400,480}already exists\." pod="kube-system/etcd-cp1"\n$`},
		"crashes by now": {"exit 1", cannotCreate + "\n" + crashes, `^earlier\n$`},
		"runs by now":    {"echo 4000000", cannotCreate, `^earlier\n$`},
	} {
		commands := map[string]string{"pidof": tc.pidof, "journalctl": "echo '" + tc.journal + "'"}
		if got := withCommands(t, Workloads+diagnoseText+script, commands); !regexp.MustCompile(tc.want).MatchString(got) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
