package gate

import (
	"context"
	"io"
	"net"
	"os"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// serveAPI writes an administrator's kubeconfig that works until ctx ends. Its server is a loopback port that is forwarded over SSH,
// because the endpoint may not be reachable from this machine.
func serveAPI(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, path string, lasts time.Duration) error {
	const user, clockSkew = "quorate-check", time.Hour
	if ob.Shared == nil {
		return remote.ErrNoKeys
	}
	cert, key, err := pki.AdminClient(*ob.Shared, user, lasts+clockSkew, time.Now())
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", layout.Loopback+":0")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	ob = ob.Clone() // connections may outlive the caller's use of it
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(ctx, client, ob, hosts)
		}
	}()
	text, err := kubeconfig.Write(kubeconfig.User{Cluster: ob.Goal.File.Metadata.Name, User: user, Server: "https://" + l.Addr().String(),
		ServerName: "kubernetes", CA: ob.Shared.CA.Cert, Cert: cert, Key: key})
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}

// forward connects a client to the first API server that accepts the connection.
func forward(ctx context.Context, client net.Conn, ob *observe.Observation, hosts map[model.HostID]host.Host) {
	defer client.Close()
	for _, id := range ob.Have.Serving() {
		if hosts[id] == nil || !ob.Have.At(id).Up() {
			continue
		}
		server, err := hosts[id].Dial(ctx, "tcp", ob.Facts[id].APIAddress(ob.Goal.Layout))
		if err != nil {
			continue
		}
		go func() {
			defer server.Close()
			_, _ = io.Copy(server, client) // the client reports a broken connection
		}()
		_, _ = io.Copy(client, server) // likewise
		return
	}
}
