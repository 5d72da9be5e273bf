package component

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// Nginx renders nginx as the node-local load balancer. It listens on the endpoint's port on loopback and, on control plane nodes, also on
// the host's address for external clients.
//
// Open source nginx has no active health checks. If a connection is refused or not accepted within a second, it tries the next server,
// and after two failures it skips that server for five seconds. An API server that accepts connections and then hangs, or whose /readyz
// returns 500, stays in rotation until it exits; only packages observe and doctor detect that. Open connections to an unresponsive host
// are ended by the clients' HTTP/2 pings (client-go: 30 s and 15 s) and by TCP keep-alive.
//
// It listens with reuseport, so that quorate-lb, which runs as the same user, can take over without a gap.
//
// A reload starts new workers and lets the old ones drain for up to an hour (worker_shutdown_timeout), so that watches, exec sessions and
// log streams continue.
//
// On loopback, the health port serves /healthz, /status (stub_status) and /quorate, the stamp of the active configuration
// (service.Service.Stamp). The distribution's nginx.service is left alone.
func Nginx(in Inputs) (service.Service, error) {
	config, err := nginxConfig(in)
	if err != nil {
		return service.Service{}, err
	}
	port, err := listenPort(in)
	if err != nil {
		return service.Service{}, err
	}
	at := in.Layout.Nginx
	nginx := at.Binary + " -p " + at.Run + "/ -c " + at.Config
	text := balancerUnit(in, "Front door to the Kubernetes API servers (nginx)", []string{
		"Documentation=https://nginx.org/en/docs/stream/ngx_stream_core_module.html",
	}, slices.Concat([]string{
		"ExecStartPre=" + nginx + " -t -q",
		"ExecStart=" + nginx + ` -g "daemon off;"`,
		"ExecReload=" + nginx + " -t -q",
		// Signal as root, because a process that an earlier version of quorate started runs as root.
		"ExecReload=+/bin/kill -HUP $MAINPID",
		"Restart=always",
		"RestartSec=1",
		"TimeoutStopSec=5s",
		"LimitNOFILE=131072",
		service.RuntimeDirectory(at.Run),
	}, binds(in.listens(port)), sandbox))
	s := service.Service{Name: in.Layout.Unit(model.Nginx), Unit: text, Reload: true,
		Files: []service.File{{File: host.File{Path: at.Config, Content: []byte(config)}}}}
	// nginx -t creates the PID file and directories under its prefix. They belong to root, so they must not be where the service needs
	// its own.
	s.Verify = [][]string{s.VerifyUnit(), {"mkdir", "-p", "{}" + at.Run},
		{at.Binary, "-t", "-q", "-p", "{}" + at.Run + "/", "-c", "{}" + at.Config}}
	return private(s, in.Layout, model.Nginx), nil
}

func nginxConfig(in Inputs) (string, error) {
	port, err := listenPort(in)
	if err != nil {
		return "", err
	}
	var servers, listeners []string
	for _, n := range topology.ByName(in.APIServers) {
		servers = append(servers, fmt.Sprintf("    server %s max_fails=2 fail_timeout=5s; # %s",
			net.JoinHostPort(n.Address, in.Layout.APIServer.Port), n.Name))
	}
	for _, p := range in.listens(port) {
		for _, a := range listenAddresses(in) {
			listeners = append(listeners, fmt.Sprintf("    listen %s reuseport so_keepalive=30s:10s:3;", net.JoinHostPort(a, p)))
		}
	}
	at := in.Layout.Nginx
	return fmt.Sprintf(nginxTemplate, LoadStream(in), strings.Join(servers, "\n"), strings.Join(listeners, "\n"),
		net.JoinHostPort(layout.Loopback, at.HealthPort)), nil
}

func listenPort(in Inputs) (string, error) {
	if in.Local() {
		return in.Layout.APIServer.Port, nil
	}
	_, port, err := net.SplitHostPort(in.Spec.ControlPlaneEndpoint)
	if err != nil {
		return "", fmt.Errorf("node-local load balancer on %s: spec.controlPlaneEndpoint %q: %w; write it like api.prod.internal:8443",
			in.Self.Name,
			in.Spec.ControlPlaneEndpoint, err)
	}
	if port == in.Layout.APIServer.Port && in.Self.ControlPlane {
		return "", fmt.Errorf("node-local load balancer on %s: port %s is used by the API server; "+
			"use another port in spec.controlPlaneEndpoint, such as 8443",
			in.Self.Name, port)
	}
	if len(in.APIServers) == 0 {
		return "", fmt.Errorf("node-local load balancer on %s: no API server to route to; bring one up first", in.Self.Name)
	}
	return port, nil
}

// listenAddresses returns the addresses on which the host's load balancer listens.
func listenAddresses(in Inputs) []string {
	at := []string{layout.Loopback}
	if in.Self.ControlPlane || in.Self.LoadBalancer {
		at = append(at, in.Self.Address)
	}
	if in.Holds() {
		at = append(at, in.Spec.VIPAddress())
	}
	return at
}

// LoadStream returns the line with which the distribution's nginx loads its stream module.
func LoadStream(in Inputs) string {
	module := in.StreamModule
	switch module {
	case "":
		module = in.Layout.Nginx.Stream
	case "builtin":
		return "# the stream module is built in"
	}
	return "load_module " + module + ";"
}

// nginxTemplate is the template of nginx's configuration. The zone shares the servers' state between workers. proxy_timeout is long to
// allow for idle watches and shells; TCP keep-alive detects dead peers. The PID file and temporary directories are relative to the prefix
// on the command line.
const nginxTemplate = `# Written by quorate; changes are overwritten.
%[1]s
worker_processes 2;
worker_rlimit_nofile 130048;
worker_shutdown_timeout 1h;
pid nginx.pid;
error_log stderr warn;

events {
  worker_connections 16384;
}

stream {
  upstream apiservers {
    zone apiservers 64k;
    least_conn;
%[2]s
  }
  server {
%[3]s
    proxy_pass apiservers;
    proxy_connect_timeout 1s;
    proxy_next_upstream on;
    proxy_next_upstream_timeout 5s;
    proxy_socket_keepalive on;
    proxy_timeout 24h;
    tcp_nodelay on;
  }
}

http {
  access_log off;
  server_tokens off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  server {
    listen %[4]s;
    default_type text/plain;
    location = /healthz { return 200 "ok\n"; }
    location = /quorate { return 200 "@QUORATE_CONFIG@\n"; }
    location = /status { stub_status; }
    location / { return 404; }
  }
}
`
