package viptest

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/internal/lb/config"
)

const keepalived = "/usr/sbin/keepalived"

// Keepalived returns a foreground Keepalived command that runs v on a host. Its files are in dir.
func (n *Net) Keepalived(i int, v config.VIP, dir string) (*exec.Cmd, error) {
	var peers string
	if len(v.Peers) > 0 {
		peers = "  unicast_src_ip " + v.Source + "\n  unicast_peer {\n    " + strings.Join(v.Peers, "\n    ") + "\n  }\n"
	}
	preempt := "  nopreempt\n"
	if v.Preempt {
		preempt = ""
	}
	six := ""
	if p, err := netip.ParsePrefix(v.Addresses[0]); err == nil && p.Addr().Is6() {
		six = "  native_ipv6\n"
	}
	text := fmt.Sprintf(`global_defs {
  vrrp_version 3
  vrrp_garp_master_delay 1
}
vrrp_instance test {
  state BACKUP
%s%s  interface %s
%s  virtual_router_id %d
  priority %d
  advert_int %g
  virtual_ipaddress {
    %s
  }
}
`, preempt, peers, v.Interface, six, v.VRID, v.Priority, v.Advert.Std().Seconds(), strings.Join(v.Addresses, "\n    "))
	file := filepath.Join(dir, fmt.Sprintf("keepalived%d.conf", i))
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	pid := func(name string) string { return filepath.Join(dir, fmt.Sprint(name, i, ".pid")) }
	return n.Command(i, keepalived, "-n", "-l", "-D", "-P", "-f", file, "-p", pid("main"), "-r", pid("vrrp")), nil
}
