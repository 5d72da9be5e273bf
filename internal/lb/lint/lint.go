package lint

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/finding"
)

// File is the result of checking one configuration file, or of testing one running load balancer.
type File struct {
	Name     string   `json:"file"`
	Kind     string   `json:"kind"` // nginx, haproxy or keepalived; "tried" for a test of a running one
	Leads    bool     `json:"leadsToApi"`
	Findings Findings `json:"findings"`
	// Asked is the result of the load balancer's own check of the configuration that starts with this file, or the reason why that was
	// skipped.
	Asked string `json:"asked,omitempty"`
}

// Findings holds the findings of one file. A note may describe something intentional, and does not fail the check.
type Findings []finding.Finding

func (f *Findings) add(line int, problem, fix string) {
	*f = append(*f, finding.Finding{Level: finding.Error, Line: line, Problem: problem, Fix: fix})
}

func (f *Findings) note(line int, problem, fix string) {
	*f = append(*f, finding.Finding{Level: finding.Note, Line: line, Problem: problem, Fix: fix})
}

// MarshalJSON encodes the findings with the field names of the public JSON output.
func (f Findings) MarshalJSON() ([]byte, error) {
	type one struct {
		File    string `json:"file"`
		Line    int    `json:"line"` // starts at 1; 0 means the whole file
		Problem string `json:"problem"`
		Fix     string `json:"fix"`
		Note    bool   `json:"note,omitempty"`
	}
	return finding.JSON(f, func(f finding.Finding) one { return one{f.File, f.Line, f.Problem, f.Fix, !f.Blocks(nil)} })
}

// Report holds the results for several configurations.
type Report struct {
	Files []File `json:"files"`
}

// Passed reports whether there are no findings other than notes.
func (r Report) Passed() bool {
	return !slices.ContainsFunc(r.Files, func(f File) bool {
		return slices.ContainsFunc(f.Findings, func(one finding.Finding) bool { return one.Blocks(nil) })
	})
}

// Text returns the report in human-readable form.
func (r Report) Text() string {
	var b strings.Builder
	for _, f := range r.Files {
		if len(f.Findings) == 0 {
			fmt.Fprintf(&b, "%s (%s): ", f.Name, f.Kind)
		}
		b.WriteString(finding.Text(f.Findings))
		if f.Asked != "" {
			fmt.Fprintf(&b, "%s: %s\n", f.Name, f.Asked)
		}
	}
	return b.String()
}

// Known describes the API servers of the cluster behind a load balancer, if they are known.
type Known struct {
	Addresses map[string]string // control plane node names to IP addresses; nil if unknown
	Also      map[string]string // the nodes' other addresses to their names
	Port      string            // of all API servers, such as 6443
}

// idleLeast is the shortest acceptable idle timeout. client-go's watches last 5 to 10 minutes (minWatchTimeout in its reflector.go), and
// may be idle throughout.
const idleLeast = 10 * time.Minute

const idleFix = "at least 10m; one hour is fine"

// noticeMost is the longest acceptable time to detect a failed server.
const noticeMost = 5 * time.Second

// Idled returns the result of testing a load balancer with an idle connection. carried is how long that was idle, and cut is whether it
// was closed then. name identifies the test.
func Idled(name string, carried time.Duration, cut bool) File {
	f := File{Name: name, Kind: "tried", Leads: true}
	if cut {
		f.Findings.add(0, fmt.Sprintf("a connection was closed after being idle for %v; a watch without events may be idle for longer", carried),
			"raise the idle timeouts of the load balancer and of firewalls on the path to "+idleFix)
		if f.Findings[0].File = name; carried >= idleLeast {
			f.Findings[0].Level = finding.Note
		}
	}
	return f
}

// nginxLine matches the start of a block that only nginx has, or its listen directive, which differs from HAProxy's listen section.
var nginxLine = regexp.MustCompile(`^\s*(server\s*(\{|#|$)|(map|location)\s[^#]*\{|listen\s[^#]*;)`)

// kindOf detects the kind of a configuration from the first words of its lines.
func kindOf(text []byte) string {
	for line := range strings.Lines(string(text)) {
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n{;", r) })
		if len(words) == 0 || strings.ContainsAny(words[0][:1], "#!") {
			continue
		}
		if nginxLine.MatchString(line) {
			return "nginx"
		}
		switch words[0] {
		case "events", "stream", "http", "upstream", "worker_processes", "load_module":
			return "nginx"
		case "frontend", "backend", "listen", "defaults", "global":
			return "haproxy"
		case "vrrp_instance", "vrrp_script", "vrrp_sync_group", "vrrp_track_process", "global_defs", "virtual_server":
			return "keepalived"
		}
	}
	return ""
}

// server is one backend server of a pool.
type server struct {
	address, port string
	line          int
}

func serverAt(at string, line int) server {
	host, port, err := net.SplitHostPort(at)
	if err != nil {
		host, port = at, ""
	}
	return server{address: host, port: port, line: line}
}

// port returns the API servers' port.
func (k Known) port() string { return cmp.Or(k.Port, "6443") }

// address returns the IP address of a backend server, or "" if its name is unknown.
func (k Known) address(of string) string {
	if at, named := k.Addresses[of]; named {
		return canonical(at)
	}
	if name, other := k.Also[canonical(of)]; other {
		return canonical(k.Addresses[name])
	}
	if _, err := netip.ParseAddr(of); err != nil {
		return ""
	}
	return canonical(of)
}

// canonical normalizes an address, because IPv6 has several notations.
func canonical(address string) string {
	if a, err := netip.ParseAddr(address); err == nil {
		return a.Unmap().String()
	}
	return address
}

func (k Known) has(address string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(k.Addresses)), func(a string) bool { return canonical(a) == address })
}

// leadsToAPI reports whether a pool may contain API servers. A port that a variable sets may be theirs.
func (k Known) leadsToAPI(pool []server) bool {
	return slices.ContainsFunc(pool, func(s server) bool {
		return s.port == k.port() || filledIn(s.port) || s.port == "" && k.has(k.address(s.address))
	})
}

// compare reports servers in the pool that are not API servers, and API servers that are missing from it.
func (k Known) compare(pool []server, line int) (out Findings) {
	if k.Addresses == nil {
		return nil
	}
	seen, all := map[string]bool{}, true
	for _, s := range pool {
		at := k.address(s.address)
		seen[at] = true
		switch {
		case filledIn(s.address):
			all = false
			out.note(s.line, "whether "+s.address+" is a control plane node is unknown: it is set by a variable",
				"check its value where the load balancer runs")
		case at == "":
			all = false
			out.note(s.line, "whether "+s.address+" is a control plane node is unknown: the name is not in the cluster file",
				"use the IP address: a name is resolved only at startup, and needs working DNS then")
		case !k.has(at):
			out.add(s.line, s.address+" is not a control plane node of this cluster",
				"remove it: requests sent to it fail or reach another cluster")
		case s.port != "" && s.port != k.port() && !filledIn(s.port):
			out.add(s.line, fmt.Sprintf("the API server of %s listens on port %s, not %s", s.address, k.port(), s.port),
				"use port "+k.port())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(k.Addresses)) {
		if a := canonical(k.Addresses[name]); all && !seen[a] {
			out.add(line, "the API server of "+name+" is missing",
				"add "+net.JoinHostPort(a, k.port())+": without it there is one API server less to fail over to")
		}
	}
	return out
}

// idle checks an idle timeout. A limit of 0 means none.
func idle(what string, limit time.Duration, line int) (out Findings) {
	if limit <= 0 || limit >= idleLeast {
		return nil
	}
	out.add(line, fmt.Sprintf("%s: connections that are idle for %v are closed; a watch without events is idle for longer", what, limit),
		"set it to "+idleFix)
	return out
}
