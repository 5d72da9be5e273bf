package preflight

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

var behindFirewalls = []Target{
	{ID: "cp1", Address: "10.0.0.1", Roles: model.ControlPlane, EndpointPort: "8443"},
	{ID: "w1", Address: "10.0.0.2", Roles: model.Worker},
	{ID: "etcd1", Address: "10.0.0.3", Roles: model.EtcdHost},
	{ID: "etcd2", Address: "10.0.0.4", Roles: model.EtcdHost},
	{ID: "lb1", Address: "10.0.0.5", Roles: model.LoadBalancerHost, EndpointPort: "8443", PeerPort: "8404", VRRP: true},
	{ID: "lb2", Address: "10.0.0.6", Roles: model.LoadBalancerHost, EndpointPort: "8443", PeerPort: "8404", VRRP: true},
}

// A firewall must admit the traffic that the host's roles need, and nothing else.
func TestOpenings(t *testing.T) {
	const pods = "10.244.0.0/16"
	for i, want := range map[int][]opening{
		0: {{"", "6443", "tcp"}, {"", "8443", "tcp"}, {pods, "10250", "tcp"}},
		1: {{pods, "10250", "tcp"}, {"10.0.0.1", "10250", "tcp"}},
		2: {{"10.0.0.1", "2379", "tcp"}, {"10.0.0.4", "2379", "tcp"}, {"10.0.0.4", "2380", "tcp"}},
		4: {{"", "8443", "tcp"}, {"10.0.0.6", "8404", "tcp"}, {"10.0.0.6", "", "vrrp"}},
	} {
		if got := openings(behindFirewalls[i], behindFirewalls, Options{Layout: layout.Systemd(), Pods: pods}); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", behindFirewalls[i].ID, got, want)
		}
	}
}

func TestOnlyMissingRulesOfUfwAreNamed(t *testing.T) {
	o := Options{Layout: layout.Systemd(), Pods: "10.244.0.0/16"}
	h := Host{firewalls: []string{"ufw"}, ufw: `ufw allow from 10.244.0.0/16 to any port 10250 proto tcp
ufw allow from 10.0.0.1 to any port 10250 proto tcp comment 'kubelet'
ufw route allow to 10.244.0.0/16 port 80
ufw route allow from 10.244.0.0/16`}
	const missing = "ufw route allow to 10.244.0.0/16"
	if got := firewalls(behindFirewalls[1], h, behindFirewalls, o); len(got) != 1 || !strings.HasSuffix(got[0].Fix, "as root: "+missing) {
		t.Errorf("%+v", got)
	}
	h.ufw += "\n" + missing
	if got := firewalls(behindFirewalls[1], h, behindFirewalls, o); len(got) != 0 {
		t.Errorf("%+v", got)
	}
}

func TestOnlyMissingRulesOfFirewalldAreNamed(t *testing.T) {
	o := Options{Layout: layout.Systemd(), Pods: "10.244.0.0/16"}
	h := Host{firewalls: []string{"firewalld"}, zone: "internal",
		firewalld: `rule family="ipv4" source address="10.244.0.0/16" port port="10250" protocol="tcp" accept`}
	const missing = "as root: firewall-cmd --permanent --zone=internal " +
		"--add-rich-rule='rule family=ipv4 source address=10.0.0.1 port port=10250 protocol=tcp accept'; " +
		"firewall-cmd --permanent --zone=trusted --add-source=10.244.0.0/16; firewall-cmd --reload"
	if got := firewalls(behindFirewalls[1], h, behindFirewalls, o); len(got) != 1 || !strings.HasSuffix(got[0].Fix, missing) {
		t.Errorf("%+v", got)
	}
	h.firewalld += `
rule family="ipv4" source address="10.0.0.1" port port="10250" protocol="tcp" accept
192.0.2.0/24 10.244.0.0/16`
	if got := firewalls(behindFirewalls[1], h, behindFirewalls, o); len(got) != 0 {
		t.Errorf("%+v", got)
	}
}

// The real script reports what the firewalls' own commands print.
func TestFirewallsAreQueried(t *testing.T) {
	const commands = `ufw() { if [ "$1" = status ]; then echo 'Status: active'; else echo 'ufw allow 22/tcp'; fi; }
systemctl() { [ "$2" = firewalld ] && echo active; }
timeout() { case $3 in --get-zone*) echo internal ;; --zone=internal) echo 'rule accept' ;; esac; }
frame() { echo "<$1>"; }
frame_end() { :; }
`
	out, err := exec.Command("sh", "-c", commands+lookText).Output()
	const want = "<active>\nufw firewalld\n<ufw>\nufw allow 22/tcp\n<zone>\ninternal\n<firewalld>\nrule accept\n"
	if err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%v:\n%s", err, out)
	}
}
