package vip

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/vrrp"
	"quorate.dev/quorate/internal/util/lists"
)

// order is a message from a process to its watchdog, as a line of JSON. An empty line is a heartbeat.
type order struct {
	Hold *duty `json:"hold,omitempty"` // these addresses may be assigned from now on
	Free bool  `json:"free,omitempty"` // they are released, or another process manages them
}

// duty tells the watchdog what to do if its process exits or hangs.
type duty struct {
	VIP      config.VIP `json:"vip"`
	Index    int        `json:"index"`
	Local    netip.Addr `json:"local"`
	Patience int64      `json:"patience"` // milliseconds without a heartbeat
}

// heartbeatTimeout returns how long a process may miss heartbeats before its watchdog removes the addresses. Peers take over after just
// over three intervals anyway. With long intervals that would be too late, and with very short ones a busy CPU would look like a
// hang.
func heartbeatTimeout(interval time.Duration) time.Duration {
	return min(max(interval*5/2, 150*time.Millisecond), time.Second)
}

// fired is the watchdog's notice that it has removed the addresses.
const fired = "fired\n"

// guard is the watchdog process. If its process exits without notice or misses heartbeats for too long, it removes the addresses
// from this host and notifies the other routers.
type guard struct {
	log    *slog.Logger
	conn   net.Conn
	duty   *duty
	socket *socket
}

// Guard runs the watchdog until the connection to the watched process closes.
func Guard(log *slog.Logger, conn *os.File) error {
	c, err := net.FileConn(conn)
	if err != nil {
		return err
	}
	conn.Close()
	g := &guard{log: log, conn: c}
	defer c.Close()
	buffer, pending := make([]byte, 8192), []byte(nil)
	for {
		n, err := g.read(buffer)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			g.fire("it sent no heartbeat for " + g.timeout().String())
			_, _ = io.WriteString(g.conn, fired)
			continue
		case err != nil:
			g.fire("it is gone")
			return nil
		}
		if pending, err = g.execute(append(pending, buffer[:n]...)); err != nil {
			g.fire(err.Error())
			return err
		}
	}
}

// read waits until the heartbeat timeout. If the watchdog itself was late, anything that arrived meanwhile counts.
func (g *guard) read(b []byte) (int, error) {
	if g.duty == nil {
		_ = g.conn.SetReadDeadline(time.Time{})
		return g.conn.Read(b)
	}
	_ = g.conn.SetReadDeadline(time.Now().Add(g.timeout()))
	n, err := g.conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		_ = g.conn.SetReadDeadline(time.Now().Add(time.Millisecond))
		n, err = g.conn.Read(b)
	}
	return n, err
}

func (g *guard) timeout() time.Duration { return time.Duration(g.duty.Patience) * time.Millisecond }

// execute carries out the orders in the complete lines of text, and returns the rest.
func (g *guard) execute(text []byte) ([]byte, error) {
	for i := 0; i < len(text); {
		if text[i] != '\n' {
			i++
			continue
		}
		if i > 0 {
			var o order
			if err := json.Unmarshal(text[:i], &o); err != nil {
				return nil, err
			}
			g.follow(o)
		}
		text, i = text[i+1:], 0
	}
	return text, nil
}

func (g *guard) follow(o order) {
	if g.socket != nil {
		g.socket.close()
		g.socket = nil
	}
	if g.duty = o.Hold; g.duty == nil {
		return
	}
	var err error
	if g.socket, err = openSocket(g.duty.Index, g.duty.VIP, g.duty.Local); err != nil {
		g.log.Warn("the watchdog could not notify other routers", "error", err)
	}
}

// fire removes the addresses. It notifies the peers first, so that they take over in parallel; a brief overlap is harmless.
func (g *guard) fire(why string) {
	if g.duty == nil {
		return
	}
	if g.socket != nil {
		v := g.duty.VIP
		_ = g.socket.send(vrrp.Advert{VRID: uint8(v.VRID), Interval: v.Advert.Std(), Addresses: plain(v.Prefixes())})
		g.socket.close()
	}
	there, err := removeAddresses(g.duty.VIP.Prefixes())
	for range 10 {
		if err == nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
		_, err = removeAddresses(g.duty.VIP.Prefixes())
	}
	g.duty, g.socket = nil, nil
	g.log.Warn("the watchdog removed the virtual IPs because the process that it watches failed",
		"reason", why, "addresses", there, "error", err)
}

func plain(all []netip.Prefix) []netip.Addr { return lists.Map(all, netip.Prefix.Addr) }
