package recovery

import (
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestFenceOnOldHost(t *testing.T) {
	testenv.Root(t)
	testenv.Binary(t, "iptables")
	old, at := shelltest.NewOldHost(t, nil), layout.Kubeadm()
	at.Own.Fence = "./fence"
	here := strings.NewReplacer(layout.UnitDir, ".")
	cmd := old.Command("sh", "-ec", `show() { echo "$1" $({ iptables -S; ip6tables -S; } | awk '/^-A/ { print $4 }' | sort | uniq -c); }
iptables -A INPUT -s 192.0.2.9 -j DROP
echo "$3" | sh -c "iptables() { return 1; }; $1" || [ -e fence ] || show refused
echo "$3" | sh -c "$1"; show both
echo "$4" | sh -c "$1"; show one
boot=$(sed -n 's/^ExecStart=//p' ./*.service)
sh -euc "$2"; show none
eval "$boot"; show booted`, "sh", here.Replace(putFenceScript(at)), here.Replace(at.Script(nodes.DropFenceUnit)),
		etcd.Fence(at.Etcd, []string{"192.0.2.1", "2001:db8::1"}), etcd.Fence(at.Etcd, []string{"192.0.2.1"}))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	const want = `refused 1 192.0.2.9/32
both 4 192.0.2.1/32 1 192.0.2.9/32 4 2001:db8::1/128
one 4 192.0.2.1/32 1 192.0.2.9/32
none 1 192.0.2.9/32
booted 4 192.0.2.1/32 1 192.0.2.9/32
`
	if got := string(testenv.Output(t, cmd)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
