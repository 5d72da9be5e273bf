package failover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	// Hold is how long the load balancer delays its response to a Poll if nothing changes. Linux answers at most one probe of a
	// connection in 500 ms.
	Hold = 500 * time.Millisecond
	// Silence is how long either process waits for the other before it counts as not running.
	Silence = lifetime
	// sweeps is how often the connections to a failed server are probed, in case a probe or its answer is lost.
	sweeps = 3
)

// Run follows the load balancer that a configuration describes, until ctx ends. It then deletes its table.
func Run(ctx context.Context, f config.File, log *slog.Logger) error {
	way, configured := f.ServiceWay()
	if !configured {
		log.Info("the configuration names no Service, so there is nothing to do")
		return nil
	}
	n := &node{service: netip.MustParseAddrPort(way.Service), log: log}
	client := &http.Client{Timeout: Silence, Transport: &http.Transport{}} // without a proxy
	var verdict Verdict
	for ctx.Err() == nil {
		status := n.apply(verdict.routes(way.Backends), time.Now())
		if status.State == Active {
			status.Reason = "avoiding " + strings.Join(verdict.Out, ", ")
		}
		n.report(status)
		var err error
		if verdict, err = poll(ctx, client, "http://"+f.Admin.Listen+Path, Poll{verdict, status}); err != nil {
			n.apply(routes{}, time.Now())
			_ = wait.Sleep(ctx, Hold/2)
		}
	}
	return deleteTable(n.service)
}

func poll(ctx context.Context, client *http.Client, url string, p Poll) (Verdict, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return Verdict{}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return Verdict{}, err
	}
	response, err := client.Do(request)
	if err != nil {
		return Verdict{}, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return Verdict{}, errors.New(response.Status)
	}
	var v Verdict
	if err := json.NewDecoder(io.LimitReader(response.Body, config.MaxSize)).Decode(&v); err != nil {
		return Verdict{}, err
	}
	return v, nil
}

// node is the state of this host's packet filter.
type node struct {
	service netip.AddrPort
	log     *slog.Logger
	routes  routes
	written time.Time // zero if the table has to be written
	sweeps  int       // that are still due
	status  Status
}

// apply puts routes into effect. Its first call tries everything that a failure will need, so that a problem shows early.
func (n *node) apply(r routes, now time.Time) Status {
	active := len(r.ready) > 0
	if n.written.IsZero() {
		n.sweeps = max(n.sweeps, 1)
	}
	if n.written.IsZero() || !r.equal(n.routes) || active && now.Sub(n.written) >= lifetime/4 {
		if err := n.write(r, now); err != nil {
			return Status{Off, fmt.Sprintf("could not write the nftables table %s: %v", Table, err)}
		}
	}
	if n.sweeps > 0 {
		found, err := resetConnections(n.service, r.failed, n.sweeps == 1)
		if err != nil {
			return Status{Off, "could not reset connections: " + err.Error()}
		}
		if n.sweeps == sweeps {
			n.log.Info("resetting connections to the Service", "servers", r.failed, "connections", found)
		}
		n.sweeps--
	}
	if active {
		return Status{State: Active}
	}
	return Status{State: Standby}
}

func (n *node) write(r routes, now time.Time) error {
	renewed := !n.written.IsZero() && r.equal(n.routes) && renewTable(n.service, r) == nil
	newOrExpired := !renewed || time.Since(n.written) >= lifetime // the renewal itself may have been slow
	if newOrExpired && len(r.failed) > 0 {
		n.sweeps = sweeps // until now, connections could go to a failed server
	}

	n.routes, n.written = r, time.Time{}
	if !renewed {
		if err := writeTable(n.service, r); err != nil {
			return err
		}
	}
	n.written = now
	return nil
}

func (n *node) report(s Status) {
	if s != n.status {
		n.log.Info("the failover changed", "service", n.service, "state", s.State, "reason", s.Reason)
	}
	n.status = s
}
