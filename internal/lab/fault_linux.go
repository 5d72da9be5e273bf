package lab

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/lists"
)

// Cut drops all packets from and to a host until [Lab.Heal], also across its
// reboots.
func (l *Lab) Cut(ctx context.Context, host string) error {
	return l.withHost(ctx, host, func(link string) error {
		_, err := run(ctx, nil, "nft", "add", "element", "bridge", tableName(l.Name), "cut", "{", strconv.Quote(link), "}")
		return err
	})
}

// CutPorts drops the TCP packets of a host that come from or go to some ports,
// such as "2379-2380,6443", on either side of a connection, until [Lab.Heal].
func (l *Lab) CutPorts(ctx context.Context, host, ports string) error {
	list, err := parsePorts(ports)
	if err != nil {
		return err
	}
	return l.withHost(ctx, host, func(link string) error {
		elements := lists.Map(list, func(p int) string { return fmt.Sprintf("%q . %d", link, p) })
		_, err := run(ctx, nil, "nft", "add", "element", "bridge", tableName(l.Name), "cutports", "{", strings.Join(elements, ", "), "}")
		return err
	})
}

// Hang stops the processes of a service with SIGSTOP until [Lab.Heal]: they keep their connections and ports, but do not respond. Without
// a service, it pauses a whole VM, including its clock.
func (l *Lab) Hang(ctx context.Context, host, service string) error {
	if service == "" {
		h, err := l.Host(host)
		if err != nil {
			return err
		}
		if !h.Machine {
			return fmt.Errorf("%s is a container, so only its services can be frozen; next: quorate lab hang %s/%s SERVICE", host, l.Name, host)
		}
		return l.order(host, "stop")
	}
	const script = `systemctl is-active --quiet "$1" || { echo "$1 is not running there" >&2; exit 1; }; systemctl kill --signal=STOP "$1"`
	return l.inside(ctx, host, "hang "+service, script, service)
}

//go:embed resume.sh
var resumeScript string

// Heal undoes [Lab.Cut], [Lab.CutPorts] and [Lab.Hang].
func (l *Lab) Heal(ctx context.Context, host string) error {
	err := l.withHost(ctx, host, func(link string) error {
		cut, err := l.cuts(ctx)
		if err != nil {
			return err
		}
		var flush []string
		if cut[link].all {
			flush = append(flush, fmt.Sprintf("delete element bridge %s cut { %q }", tableName(l.Name), link))
		}
		for _, p := range cut[link].ports {
			flush = append(flush, fmt.Sprintf("delete element bridge %s cutports { %q . %d }", tableName(l.Name), link, p))
		}
		if len(flush) == 0 {
			return nil
		}
		_, err = run(ctx, strings.NewReader(strings.Join(flush, "\n")+"\n"), "nft", "-f", "-")
		return err
	})
	if err != nil || !l.Running(host) {
		return err
	}
	if h, err := l.Host(host); err != nil {
		return err
	} else if h.Machine {
		if err := l.order(host, "cont"); err != nil {
			return err
		}
	}
	return l.inside(ctx, host, "resume frozen processes", resumeScript)
}

// withHost calls change with the name of a host's link, while it holds the lab's lock in shared mode.
func (l *Lab) withHost(ctx context.Context, host string, change func(link string) error) error {
	if _, err := l.hostAsRoot(host); err != nil {
		return err
	}
	held, err := labLock(ctx, l.Name, unix.LOCK_SH)
	if err != nil {
		return fmt.Errorf("lab %s: %w", l.Name, err)
	}
	defer held.release()
	if err := change(linkName(l.Subnet, host)); err != nil {
		return fmt.Errorf("%s: update the packet filter: %w", host, err)
	}
	return nil
}

// inside runs a script on a host, and includes its output in any error.
func (l *Lab) inside(ctx context.Context, host, what, script string, args ...string) error {
	var said bytes.Buffer
	if err := l.Exec(ctx, host, append([]string{"sh", "-euc", script, "sh"}, args...), nil, &said, &said); err != nil {
		return fmt.Errorf("%s: %s: %w: %s", host, what, err, strings.TrimSpace(said.String()))
	}
	return nil
}

// cutOff describes which of a host's packets are dropped.
type cutOff struct {
	all   bool
	ports []int
}

// cuts returns the hosts that are cut off, by link name.
func (l *Lab) cuts(ctx context.Context) (map[string]cutOff, error) {
	out, err := run(ctx, nil, "nft", "-j", "list", "table", "bridge", tableName(l.Name))
	if err != nil {
		return nil, fmt.Errorf("lab %s: list the packet filter: %w", l.Name, err)
	}
	return parseCuts(out)
}

// parseCuts reads the sets of a lab's table, as nft prints it in JSON.
func parseCuts(text string) (map[string]cutOff, error) {
	var list struct {
		Nftables []struct {
			Set struct {
				Name string
				Elem []json.RawMessage
			}
		}
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return nil, fmt.Errorf("parse the packet filter: %w", err)
	}
	cuts := map[string]cutOff{}
	for _, item := range list.Nftables {
		for _, e := range item.Set.Elem {
			var link string
			var pair struct{ Concat []any }
			switch {
			case item.Set.Name == "cut" && json.Unmarshal(e, &link) == nil:
				c := cuts[link]
				c.all = true
				cuts[link] = c
			case item.Set.Name == "cutports" && json.Unmarshal(e, &pair) == nil && len(pair.Concat) == 2:
				link, port, ok := linkPort(pair.Concat)
				if !ok {
					return nil, fmt.Errorf("parse the packet filter: %s", e)
				}
				c := cuts[link]
				c.ports = append(c.ports, port)
				slices.Sort(c.ports)
				cuts[link] = c
			default:
				return nil, fmt.Errorf("parse the packet filter: %s", e)
			}
		}
	}
	return cuts, nil
}

func linkPort(pair []any) (link string, port int, ok bool) {
	link, isText := pair[0].(string)
	number, isNumber := pair[1].(float64)
	return link, int(number), isText && isNumber
}

// maxPorts limits a list of ports, because each becomes an element of an nftables set.
const maxPorts = 1000

func parsePorts(text string) (ports []int, err error) {
	for _, part := range strings.Split(text, ",") {
		low, high, isRange := strings.Cut(part, "-")
		if !isRange {
			high = low
		}
		from, err1 := strconv.ParseUint(low, 10, 16)
		to, err2 := strconv.ParseUint(high, 10, 16)
		if err1 != nil || err2 != nil || from == 0 || to < from || len(ports)+int(to-from) >= maxPorts {
			return nil, fmt.Errorf("ports %q: expected up to %d comma-separated ports or ranges, such as 2379-2380,6443", text, maxPorts)
		}
		for p := int(from); p <= int(to); p++ {
			ports = append(ports, p)
		}
	}
	return ports, nil
}
