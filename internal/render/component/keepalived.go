package component

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// Keepalived renders the service that holds the virtual IP on one of the hosts with the role load-balancer. All start as backups and by
// default none preempts, so the address moves only when it must. A host releases it if its HAProxy does not respond, or reaches no API
// server while another host's does. If none reaches one, the address stays: a load balancer with slow servers is better than none.
//
// A track weight would not work, because with nopreempt a backup does not take over from a master whose priority has dropped
// (keepalived.conf(5), nopreempt).
//
// The unit removes the address whenever Keepalived exits, because a killed Keepalived would leave it behind. The distribution's
// keepalived.service is left alone.
func Keepalived(in Inputs) (service.Service, error) {
	config, err := keepalivedConfig(in)
	if err != nil {
		return service.Service{}, err
	}
	at, vip := in.Layout.Keepalived, in.Spec.LoadBalancer.VIP
	takeOff := "-/bin/sh -c 'ip address delete " + vip.Prefix().String() + " dev " + in.vipInterface() + " 2>/dev/null || true'"
	applied := "sed -n \"s/^# stamp //p\" " + at.Config + " >" + at.Applied
	unit := strings.Join([]string{
		"[Unit]",
		"Description=Virtual address of the load balancers (Keepalived)",
		"Documentation=man:keepalived.conf(5)",
		"X-Quorate=" + in.Cluster,
		"Wants=network-online.target",
		"After=network-online.target " + in.Layout.Service(model.HAProxy),
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
		"ExecStartPre=" + takeOff,
		"ExecStartPre=/bin/sh -c '" + applied + "'",
		"ExecStart=" + at.Binary + " --dont-fork --vrrp --log-detail --use-file " + at.Config +
			" --pid " + at.Run + "/keepalived.pid --vrrp_pid " + at.Run + "/vrrp.pid",
		"ExecReload=/bin/sh -c 'kill -HUP $MAINPID; " + applied + "'",
		"ExecStopPost=" + takeOff,
		"Restart=always",
		"RestartSec=1",
		"TimeoutStopSec=5s",
		service.RuntimeDirectory(at.Run),
		"PrivateTmp=yes",
		"ProtectControlGroups=yes",
		"ProtectHome=yes",
		"RestrictNamespaces=yes",
		"",
		"[Install]",
		"WantedBy=multi-user.target",
		"",
	}, "\n")
	s := service.Service{Name: in.Layout.Unit(model.Keepalived), Unit: unit, Reload: true, Resumes: true,
		Files: []service.File{{File: host.File{Path: at.Config, Content: []byte(config), Mode: 0o600}}}} // it may contain a password
	s.Verify = [][]string{s.VerifyUnit(), {"sh", "-c", keepalivedTest, "keepalived --config-test", at.Binary, "{}" + at.Config}}
	return s, nil
}

// keepalivedTest validates a configuration. If that has a vrrp_script, Keepalived 2.2 ends the test by signaling its own process group,
// whatever the result. Its output decides in that case.
//
//go:embed keepalivedtest.sh
var keepalivedTest string

// vipInterface returns the interface for the virtual IP: the one in the cluster file, or else the one with the host's address. While
// neither is known it returns a placeholder, which is never written to a host.
func (c Inputs) vipInterface() string {
	return cmp.Or(c.Spec.LoadBalancer.VIP.Interface, c.Interface, "unknown")
}

func keepalivedConfig(in Inputs) (string, error) {
	vip := in.Spec.LoadBalancer.VIP
	if !vip.Prefix().IsValid() {
		return "", errors.New("virtual IP: spec.loadBalancer.vip.address is missing; write it like 10.0.0.100/24")
	}
	priority, peers := in.vrrpPart()
	request := func(path string) string {
		return fmt.Sprintf(`  script "/usr/bin/curl -s -f --noproxy %s -m 3 -o /dev/null %s"`, layout.Loopback,
			local(in.Layout.HAProxy.HealthPort, path))
	}
	lines := []string{"# Written by quorate; changes are overwritten.", "# stamp " + service.StampMark,
		"global_defs {", "  router_id " + in.Self.Name}
	if vip.PasswordFile == "" {
		lines = append(lines, "  vrrp_version 3")
	} else {
		lines = append(lines, "  vrrp_version 2")
	}
	lines = append(lines, "  enable_script_security", "  script_user nobody", "}", "",
		// An HAProxy that has exited refuses at once. The timeout is long because curl may take two seconds to start on a busy machine.
		"vrrp_script haproxy {", request("/quorate"), "  interval 1", "  timeout 4", "  fall 2", "  rise 2", "}", "",
		// Wait until the other load balancers have also noticed that no API server responds.
		"vrrp_script api {", request("/healthz"), "  interval 1", "  timeout 4", "  fall 4", "  rise 2", "}", "",
		"vrrp_instance kubernetes {",
		"  state BACKUP",
		"  interface "+in.vipInterface(),
		fmt.Sprintf("  virtual_router_id %d", vip.VRID),
		fmt.Sprintf("  priority %d", priority),
		fmt.Sprintf("  advert_int %g", float64(vip.AdvertMilliseconds)/1000),
		"  garp_master_repeat 5", "  garp_master_refresh 30")
	if !vip.Preempt {
		lines = append(lines, "  nopreempt")
	}
	if len(peers) > 0 {
		lines = append(lines, "  unicast_src_ip "+in.Self.Address, "  unicast_peer {", "    "+strings.Join(peers, "\n    "), "  }")
	}
	if vip.PasswordFile != "" {
		lines = append(lines, "  authentication {", "    auth_type PASS", "    auth_pass "+in.VRRPPassword, "  }")
	}
	lines = append(lines,
		"  virtual_ipaddress {", "    "+vip.Prefix().String()+" dev "+in.vipInterface(), "  }",
		"  track_script {", "    haproxy", "    api", "  }", "}", "")
	return strings.Join(lines, "\n"), nil
}

func keepalivedStamp(at layout.Layout) string { return "cat " + at.Keepalived.Applied + " 2>/dev/null" }
