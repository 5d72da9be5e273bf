package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// hostWithKubeletError returns a host whose kubelet has logged a message at several times, each with another word for @.
func hostWithKubeletError(message string, secondsAgo []int, frames ...string) *hoststate.State {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	var log strings.Builder
	for i, age := range secondsAgo {
		at := now.Add(-time.Duration(age) * time.Second).Format(time.RFC3339)
		fmt.Fprintf(&log, "%s w1 kubelet[7]: %s\n", at, strings.ReplaceAll(message, "@", "no luck"+strings.Repeat("!", i)))
		fmt.Fprintf(&log, "%s w1 kubelet[7]: noise\n", at)
	}

	f := host.NewFrames()
	head := []string{"state clock", fmt.Sprint(now.Unix(), "\n3600.00\n1000000"), "state end", "", "state manifests", "/m",
		"state units", "Id=kubelet.service\nLoadState=loaded\nActiveState=active\n", "state log kubelet.service", log.String()}
	return hoststate.Parse(testenv.Must(f.Parse(f.Print(append(head, frames...)...))))
}

func TestOneHostReportsFailingSandboxes(t *testing.T) {
	const (
		create = `"Error syncing pod, skipping" err="failed to \"CreatePodSandbox\" for \"web_kube-system(1f)\" with CreatePodSandboxError: @`
		stop   = `"Error syncing pod, skipping" err="failed to \"KillPodSandbox\" with KillPodSandboxError: @" pod="kube-system/web"`
		old    = `Error syncing pod 1f ("web_kube-system(1f)"), skipping: failed to "KillPodSandbox" for "1f" with KillPodSandboxError: "@"`
		json   = `{"msg":"Error syncing pod, skipping","err":"failed for \"web_kube-system(1f)\" with CreatePodSandboxError: @"}`
		other  = `"Error syncing pod, skipping" err="failed to \"StartContainer\" for \"web\" with CrashLoopBackOff: @" pod="kube-system/web"`
	)
	ofUsersEtcd := strings.Replace(create, "web_kube-system", "etcd-0_shop", 1)
	lasting := []int{28, 15, 2}
	withoutEtcd := []string{"state files", "81a4 0:0 9 1 1 /m/etcd.yaml"}

	for name, c := range map[string]struct {
		state   *hoststate.State
		checks  string
		isShown bool
	}{
		"a system pod":        {hostWithKubeletError(create, lasting), "runtime", true},
		"cannot be stopped":   {hostWithKubeletError(stop, lasting), "runtime", true},
		"an old kubelet":      {hostWithKubeletError(old, lasting), "runtime", true},
		"a log in JSON":       {hostWithKubeletError(json, lasting), "runtime", true},
		"two attempts":        {hostWithKubeletError(create, []int{15, 2}), "", true},
		"no longer":           {hostWithKubeletError(create, []int{55, 42, 29}), "", true},
		"an application":      {hostWithKubeletError(strings.Replace(create, "kube-system", "shop", 1), lasting), "", true},
		"a failing container": {hostWithKubeletError(other, lasting), "", false},
		"etcd gets none":      {hostWithKubeletError(strings.Replace(create, "web", "etcd-w1", 1), lasting, withoutEtcd...), "runtime", true},
		"a user's etcd":       {hostWithKubeletError(ofUsersEtcd, lasting, withoutEtcd...), "service", false},
		"etcd is the cause":   {hostWithKubeletError(create, lasting, withoutEtcd...), "service", false},
	} {
		t.Run(name, func(t *testing.T) {
			r := JudgeHost(c.state)

			text := r.Text()
			checks := strings.Join(lists.Map(r.Causes, func(f finding.Finding) string { return f.Check }), " ")
			isShown := strings.Contains(text, "the sandbox of ") && strings.Count(text, "no luck") == 1
			if checks != c.checks || isShown != c.isShown || strings.Contains(text, "noise") {
				t.Errorf("got:\n%s", text)
			}
		})
	}
}

func TestSandboxFailuresHideNoErrorOfAStaticPod(t *testing.T) {
	const ofJob = `"Error syncing pod, skipping" err="with CreatePodSandboxError: @" pod="kube-system/etcd-backup-2891-x"`

	for level, firstCheck := range map[string]string{"fatal": "service", "error": "runtime"} {
		log := `2026-03-01T11:59:50Z stderr F {"level":"` + level + `","msg":"failed to open WAL"}`
		r := JudgeHost(hostWithKubeletError(ofJob, []int{28, 15, 2},
			"state files", "81a4 0:0 9 1 1 /m/etcd.yaml", "state log /var/log/pods/kube-system_etcd-w1_1f/etcd", log))

		if r.Causes[0].Check != firstCheck || !strings.Contains(r.Text(), "failed to open WAL") {
			t.Errorf("%s: got:\n%s", level, r.Text())
		}
	}
}

func TestSandboxErrorOfAPodWithALongNameIsShown(t *testing.T) {
	const message = `"Error syncing pod, skipping" err="with CreatePodSandboxError: sandbox: @" ` +
		`pod="kube-system/kube-apiserver-ip-10-0-12-34.eu-central-1.compute.internal"`

	testenv.Contains(t, JudgeHost(hostWithKubeletError(message, []int{28, 15, 2})).Text(), "no luck")
}
