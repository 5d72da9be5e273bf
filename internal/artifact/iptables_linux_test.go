package artifact

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// With nothing but the image's files, kube-proxy's programs run, and iptables follows the kubelet's backend.
func TestKubeProxyImageRunsItsTools(t *testing.T) {
	testenv.Root(t)
	if has, _ := localProxyTools(); !has.Legacy || !has.IPVS {
		testenv.Missing(t, "iptables, conntrack, ipset and kmod")
	}
	root := t.TempDir()
	for _, f := range testenv.Must(linked(t.Context(), testenv.Must(imageOf("kube-proxy")), nil, runtime.GOARCH)) {
		if f.text == "" {
			f.text = string(testenv.ReadFile(t, f.from))
		}
		testenv.CreateFile(t, root+f.at, f.text, 0o755)
	}
	testenv.CreateFile(t, root+"/dev/null", "", 0o666)
	testenv.CreateFile(t, root+"/run/xtables.lock", "", 0o600)
	testenv.CreateFile(t, root+"/proc/net/ip_tables_names", "mangle\n", 0o600)
	const hint = "-multi iptables -t mangle -N KUBE-IPTABLES-HINT; "
	for _, c := range [][2]string{
		{"iptables -m statistic --help", "--probability"},
		{"iptables -j DNAT --help", "--to-destination"},
		{"ip6tables-restore --version", "nf_tables"},
		{"xtables-legacy" + hint + "iptables --version", "legacy"},
		{"xtables-legacy" + hint + "xtables-nft" + hint + "iptables --version", "nf_tables"},
		{"xtables-legacy" + hint + "iptables -t mangle -X; iptables --version", "legacy"},
		{"conntrack --version", "conntrack"},
		{"ipset help hash:ip,port", "hashsize"},
		{"modprobe --version", "kmod"},
	} {
		testenv.CreateFile(t, root+"/tmp/iptables-backend", "", 0o600)
		cmd := exec.Command("/bin/sh", "-ec", c[0])
		cmd.Dir, cmd.Env = "/", []string{"PATH=/usr/sbin"}
		cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Cloneflags: syscall.CLONE_NEWNET}
		testenv.Contains(t, string(testenv.Run(t, cmd)), c[1])
	}
}
