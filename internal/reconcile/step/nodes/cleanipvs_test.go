package nodes

import (
	"os/exec"
	"strings"
	"testing"
)

func TestCleanIPVSSparesOtherPrograms(t *testing.T) {
	out, err := exec.Command("sh", "-uc", `
ip() { [ "$1" = -o ] && printf '5: kube-ipvs0 inet %s scope global\n' 10.96.0.1/32 fd00::1/128 || echo "$*"; }
ipvsadm() { [ "$1" = -S ] && printf -- '-A %s %s -s rr\n' -t 10.96.0.1:443 -t '[fd00::1]:443' -t 10.0.0.5:30080 -t 10.96.0.11:80 \
	-t 10.0.0.5:30081 -u 10.0.0.5:30080 -t '[fd00::5]:30080' || echo "$*"; }
sleep() { :; }
ipset() { [ "$1" != -q ] || { [ "$3 $4" = "KUBE-NODE-PORT-TCP 30080" ]; return; }
	[ "$1" = list ] && printf '%s\n' KUBE-CLUSTER-IP blocklist || echo "$*"; }
`+cleanIPVSText+"clean_ipvs | grep -v '^left IPVS'").CombinedOutput()
	want := []string{"-D -t 10.96.0.1:443", "-D -t [fd00::1]:443", "-D -t 10.0.0.5:30080", "destroy KUBE-CLUSTER-IP",
		"link delete kube-ipvs0", ""}
	if err != nil || string(out) != strings.Join(want, "\n") {
		t.Errorf("%v:\n%s", err, out)
	}
}
