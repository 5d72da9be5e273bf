package component

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// HAProxy renders the load balancer of a host with the role load-balancer. It needs HAProxy 2.4 or later. It listens on the endpoint's
// port on all addresses, and checks /readyz on each API server over TLS, verifying the certificate against the cluster CA. Sessions to a
// server that is marked down are closed, so that clients reconnect at once.
//
// While no server passes its checks, new connections go to any of them: checks also fail on machines that are merely slow, and a slow
// response is better than none.
//
// A reload passes the listeners to a new worker, and lets the old one drain for up to an hour.
//
// On loopback, the health port serves /healthz, /quorate (the stamp of the active configuration) and /servers;csv (HAProxy's statistics).
// /healthz returns 503 if another load balancer reaches an API server and this one does not. The load balancers report that to each other
// at /reaches on the statistics port. Each host generates the credentials for its statistics page on first start. The distribution's
// haproxy.service is left alone.
func HAProxy(in Inputs) (service.Service, error) {
	config, err := haproxyConfig(in)
	if err != nil {
		return service.Service{}, err
	}
	if in.CADigest != "" {
		config += "# CA certificates: " + in.CADigest + "\n"
	}
	at := in.Layout.HAProxy
	unit := balancerUnit(in, "Load balancer to the Kubernetes API servers (HAProxy)", []string{
		"Documentation=https://docs.haproxy.org/2.6/configuration.html",
	}, []string{
		"Type=notify",
		"EnvironmentFile=-" + at.Login,
		// In a unit file, $$ is a literal dollar sign.
		"ExecStartPre=/bin/sh -c 'umask 077; [ -s " + at.Login + " ] || printf \"" + statsUser + "=quorate\\n" + statsPassword +
			"=%%s\\n\" \"$$(head -c 18 /dev/urandom | base64)\" >" + at.Login + "'",
		"ExecStartPre=" + at.Binary + " -c -q -f " + at.Config,
		"ExecStart=" + at.Binary + " -Ws -f " + at.Config,
		"ExecReload=" + at.Binary + " -c -q -f " + at.Config,
		"ExecReload=/bin/kill -USR2 $MAINPID",
		"KillMode=mixed",
		"Restart=always",
		"RestartSec=1",
		"SuccessExitStatus=143",
		"TimeoutStopSec=5s",
		"LimitNOFILE=131072",
		service.RuntimeDirectory(at.Run),
		"CapabilityBoundingSet=CAP_SETUID CAP_SETGID CAP_NET_BIND_SERVICE CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_KILL CAP_SYS_CHROOT",
		"PrivateDevices=yes",
		"PrivateTmp=yes",
		"ProtectControlGroups=yes",
		"ProtectHome=yes",
		"ProtectKernelModules=yes",
		"ProtectKernelTunables=yes",
		"NoNewPrivileges=yes",
		"RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK",
		"RestrictNamespaces=yes",
		"RestrictSUIDSGID=yes",
	})
	s := service.Service{Name: in.Layout.Unit(model.HAProxy), Unit: unit, Reload: true, Resumes: true,
		Files: []service.File{{File: host.File{Path: at.Config, Content: []byte(config)}}}}
	s.Verify = [][]string{s.VerifyUnit(), // no -q, which would hide the error
		{"env", statsUser + "=none", statsPassword + "=none", at.Binary, "-c", "-f", "{}" + at.Config}}
	return s, nil
}

// The timeout of an HAProxy health check, and the delay before a failed one is retried.
const (
	checkHangs = 2 * time.Second
	checkAgain = 500 * time.Millisecond
)

// The environment variables with the credentials for HAProxy's statistics page.
const (
	statsUser     = "QUORATE_STATS_USER"
	statsPassword = "QUORATE_STATS_PASSWORD"
)

func haproxyConfig(in Inputs) (string, error) {
	_, port, err := net.SplitHostPort(in.Endpoint())
	if err != nil {
		return "", fmt.Errorf("HAProxy of %s: spec.controlPlaneEndpoint %q: %w", in.Self.Name, in.Endpoint(), err)
	}
	if len(in.APIServers) == 0 {
		return "", fmt.Errorf("HAProxy on %s: no API server to route to; bring one up first", in.Self.Name)
	}
	o := in.haproxy()
	// A server that responds with another status, as it does during a graceful shutdown, gets no new connections but retains its open
	// ones (L7OKC). An unresponsive server loses them.
	expect := "http-check expect error-status L7OKC status 200"
	if in.refusesAnonymous() { // a 401 also shows that the server works
		expect = "http-check expect error-status L7OKC rstatus ^(200|401)$"
	}
	slowly := ""
	if o.Balance == "leastconn" || o.Balance == "roundrobin" || o.Balance == "random" { // the others have no dynamic weights
		slowly = fmt.Sprintf(" slowstart %ds", o.SlowStartSeconds)
	}
	limits := ""
	if o.ServerMaxConnections > 0 {
		limits += fmt.Sprintf(" maxconn %d", o.ServerMaxConnections)
	}
	if o.ServerMaxQueue > 0 {
		limits += fmt.Sprintf(" maxqueue %d", o.ServerMaxQueue)
	}
	var servers []string
	for _, n := range topology.ByName(in.APIServers) {
		servers = append(servers, "  server "+n.Name+" "+net.JoinHostPort(n.Address, in.Layout.APIServer.Port))
	}
	others, nobody := "", "\n"
	for _, n := range in.LoadBalancers {
		if n.Name != in.Self.Name {
			others += "  server " + peerMark + n.Name + " " + net.JoinHostPort(n.Address, strconv.Itoa(o.StatsPort)) + "\n"
		}
	}
	if others != "" {
		others, nobody = peersTemplate+others+"\n", " !{ nbsrv(balancers) ge 1 }\n"
	}
	admin := ""
	if o.StatsAdmin {
		admin = "  stats admin if TRUE\n"
	}
	bind := "bind :"
	if in.anyAddress() == "::" { // this accepts IPv4 too
		bind += "::"
	}
	return strings.NewReplacer(
		"bind :{stats}", bind+strconv.Itoa(o.StatsPort),
		"{maxconn}", strconv.Itoa(o.MaxConnections), "{run}", in.Layout.HAProxy.Run, "{connect}", strconv.Itoa(o.ConnectSeconds),
		"{idle}", strconv.Itoa(o.IdleMinutes), "{queue}", strconv.Itoa(o.QueueSeconds), "{balance}", o.Balance,
		"bind :{port}", bind+strings.Join(in.listens(port), "\n  "+bind),
		"{expect}", expect, "{ca}", in.Layout.PKI.CA.Cert, "{inter}", strconv.Itoa(o.CheckMilliseconds), "{slowly}", slowly,
		"{limits}", limits, "{servers}", strings.Join(servers, "\n"), "{health}", in.Layout.HAProxy.HealthPort,
		"{hangs}", strconv.FormatInt(checkHangs.Milliseconds(), 10), "{again}", strconv.FormatInt(checkAgain.Milliseconds(), 10),
		"{others}\n", others, "{nobody}\n", nobody,
		"{stats}", strconv.Itoa(o.StatsPort), "{admin}\n", admin, "{user}", statsUser, "{password}", statsPassword,
	).Replace(haproxyTemplate), nil
}

// haproxy returns the HAProxy options in the cluster file, which Inputs that were built without defaults may lack.
func (c Inputs) haproxy() spec.HAProxy {
	if o := c.Spec.LoadBalancer.HAProxy; o != nil {
		return *o
	}
	return spec.HAProxy{}
}

// haproxyTemplate is the template of HAProxy's configuration. "timeout tunnel" replaces the client and server timeouts once both sides
// have sent data; TCP keep-alive detects dead peers much sooner. "timeout check" bounds the check of a hung server. With "no
// strict-limits", HAProxy warns and lowers its connection limit if it cannot get enough file descriptors, as in some containers, instead
// of failing to start.
const haproxyTemplate = `# Written by quorate; changes are overwritten.
global
  log stdout format raw daemon notice
  maxconn {maxconn}
  no strict-limits
  user haproxy
  group haproxy
  stats socket {run}/admin.sock mode 600 level admin expose-fd listeners
  hard-stop-after 1h

defaults
  mode tcp
  log global
  timeout connect {connect}s
  timeout client {idle}m
  timeout server {idle}m
  timeout tunnel {idle}m
  timeout client-fin 30s
  timeout server-fin 30s
  timeout queue {queue}s
  timeout check {hangs}ms
  option redispatch 1
  retries 3
  option clitcpka
  clitcpka-idle 30s
  clitcpka-intvl 10s
  clitcpka-cnt 3
  option srvtcpka
  srvtcpka-idle 30s
  srvtcpka-intvl 10s
  srvtcpka-cnt 3

frontend kubernetes
  bind :{port}
  use_backend unchecked unless { nbsrv(apiservers) ge 1 }
  default_backend apiservers

backend apiservers
  balance {balance}
  option httpchk GET /readyz
  {expect}
  default-server check check-ssl verify required ca-file {ca} inter {inter}ms fastinter {again}ms downinter {inter}ms rise 2 fall 2{slowly} on-marked-down shutdown-sessions{limits}
{servers}

# While none passes its checks: a server may be only slow.
backend unchecked
  balance {balance}
{servers}

{others}
frontend health
  mode http
  bind ` + layout.Loopback + `:{health}
  timeout client 5s
  http-request return status 200 content-type text/plain string "@QUORATE_CONFIG@" if { path /quorate }
  http-request return status 200 content-type text/plain string "ok" if { path /healthz } { nbsrv(apiservers) ge 1 }
  http-request return status 200 content-type text/plain string "no API server answers, and no other load balancer is known to reach one" if { path /healthz }{nobody}
  http-request return status 503 content-type text/plain string "no API server answers here" if { path /healthz }
  stats enable
  stats uri /servers
  http-request deny deny_status 404 unless { path_beg /servers }

frontend statistics
  mode http
  bind :{stats}
  timeout client 30s
  http-request return status 200 content-type text/plain string "ok" if { path /reaches } { nbsrv(apiservers) ge 1 }
  http-request return status 503 content-type text/plain string "no API server answers" if { path /reaches }
  stats enable
  stats uri /
  stats refresh 10s
  stats hide-version
  stats realm quorate
  stats auth "${{user}}:${{password}}"
{admin}
`

// peerMark prefixes the names of other load balancers in HAProxy's server list. Host names cannot contain a colon.
const peerMark = "balancer:"

// peersTemplate checks whether the other load balancers reach an API server. The virtual IP is released only to one that confirms it.
const peersTemplate = `# Whether the other load balancers reach an API server.
backend balancers
  option httpchk GET /reaches
  http-check expect status 200
  default-server check inter 1s fall 1 rise 2
`

func haproxyChecks(at layout.Layout) []service.Request {
	return []service.Request{{URL: local(at.HAProxy.HealthPort, "/quorate"), Seconds: 2},
		{URL: local(at.HAProxy.HealthPort, "/servers;csv"), Seconds: 2}}
}

func haproxyStamp(at layout.Layout) string { return "response " + at.Unit(model.HAProxy) + ".1" }

// HAProxyServers returns a command that prints a line "SERVER STATE" for each API server that HAProxy knows. The state is UP, DOWN, MAINT
// and so on.
func HAProxyServers(at layout.Layout) string {
	return "response " + at.Unit(model.HAProxy) + ".2 | awk -F, '$1 == \"apiservers\" && $2 != \"BACKEND\" { print $2, $18 }'"
}
