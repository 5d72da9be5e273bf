package run

import (
	"os/exec"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// The script runs in its own namespaces, against a process that has kube-vip's name and settings and never removes its address.
func TestReleaseKubeVIP(t *testing.T) {
	testenv.Root(t)
	testenv.Binary(t, "pidof")
	testenv.Command(t, "unshare", "--net", "--pid", "--fork", "--mount-proc", "ip", "link")
	const setup = `cp "$(command -v sleep)" kube-vip
ip addr add 192.0.2.100/32 dev lo
env $1 ./kube-vip 600 &
state() { grep -so '^State:.[ST]' /proc/$!/status | cut -f 2; }
until pidof -q kube-vip && [ "$(state)" = S ]; do sleep 0.05; done
sleep() { timeout 60 sh -c "until grep -q '^State:.T' /proc/$!/status; do :; done"; echo "waits $1 s with $(ip -o addr | wc -l)"; }
`
	for settings, want := range map[string]string{
		"cp_enable=True address=192.0.2.100 vip_leaseduration=5 vip_retryperiod=1": "waits 10 s with 1\nstate= addresses=0\n",
		"cp_enable=true address= vip_address=192.0.2.100 vip_leaseduration=x":      "waits 25 s with 1\nstate= addresses=0\n",
		"cp_enable=true address=192.0.2.101":                                       "state=S addresses=1\n",
		"svc_enable=true address=192.0.2.100":                                      "state=S addresses=1\n",
	} {
		sh := exec.Command("unshare", "--net", "--pid", "--fork", "--mount-proc", "sh", "-euc",
			setup+ReleaseKubeVIPScript+`echo "state=$(state) addresses=$(ip -o addr | wc -l)"`, "sh", settings)
		sh.Dir = t.TempDir()
		if got := string(testenv.Output(t, sh)); got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}
