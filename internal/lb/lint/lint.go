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

// File is what was read of one configuration, or tried of one load balancer.
type File struct {
	Name     string   `json:"file"`
	Kind     string   `json:"kind"` // nginx, haproxy or keepalived; tried: no file, but what it did
	Leads    bool     `json:"leadsToApi"`
	Findings Findings `json:"findings"`
	// Asked is what the program itself says of the configuration that begins with this
	// file, or why it was not asked.
	Asked string `json:"asked,omitempty"`
}

// Findings are those of one file. A note may well be intended, and does not fail the check.
type Findings []finding.Finding

func (f *Findings) add(line int, problem, fix string) {
	*f = append(*f, finding.Finding{Level: finding.Error, Line: line, Problem: problem, Fix: fix})
}

func (f *Findings) note(line int, problem, fix string) {
	*f = append(*f, finding.Finding{Level: finding.Note, Line: line, Problem: problem, Fix: fix})
}

// MarshalJSON keeps the released fields.
func (f Findings) MarshalJSON() ([]byte, error) {
	type one struct {
		File    string `json:"file"`
		Line    int    `json:"line"` // from 1; 0 is the whole file
		Problem string `json:"problem"`
		Fix     string `json:"fix"`
		Note    bool   `json:"note,omitempty"`
	}
	return finding.JSON(f, func(f finding.Finding) one { return one{f.File, f.Line, f.Problem, f.Fix, !f.Blocks(nil)} })
}

// Report is what was found in several configurations.
type Report struct {
	Files []File `json:"files"`
}

// Passed says that nothing but notes was found.
func (r Report) Passed() bool {
	return !slices.ContainsFunc(r.Files, func(f File) bool {
		return slices.ContainsFunc(f.Findings, func(one finding.Finding) bool { return one.Blocks(nil) })
	})
}

// Text is the report for people.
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

// Known are the API servers of the cluster behind a load balancer, when they are
// known.
type Known struct {
	Addresses map[string]string // IP address of each control plane by its name; nil: not known
	Also      map[string]string // names of control planes by other addresses that they have
	Port      string            // of all API servers, such as 6443
}

// idleLeast is what a connection must be allowed to idle for. The watches of
// client-go last 5 to 10 minutes (minWatchTimeout in its reflector.go), and may
// bring nothing in all of it.
const idleLeast = 10 * time.Minute

const idleFix = "at least 10m; one hour is fine"

// noticeMost is how long it may take to notice that a server is gone.
const noticeMost = 5 * time.Second

// Idled judges a connection through a load balancer that carried nothing for so
// long, as it was tried: the name says where.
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

// nginxLine opens a block that only nginx has, or is its listen directive: HAProxy has a section of that name.
var nginxLine = regexp.MustCompile(`^\s*(server\s*(\{|#|$)|(map|location)\s[^#]*\{|listen\s[^#]*;)`)

// kindOf tells a configuration by the first words of its lines.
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

// port is that of API servers.
func (k Known) port() string { return cmp.Or(k.Port, "6443") }

// address is the IP address of a backend server; "" when its name says nothing.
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

// canonical is one way to write an address: IPv6 has several.
func canonical(address string) string {
	if a, err := netip.ParseAddr(address); err == nil {
		return a.Unmap().String()
	}
	return address
}

func (k Known) has(address string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(k.Addresses)), func(a string) bool { return canonical(a) == address })
}

// leadsToAPI says whether a pool has anything to do with API servers. A port that a
// variable sets may be theirs.
func (k Known) leadsToAPI(pool []server) bool {
	return slices.ContainsFunc(pool, func(s server) bool {
		return s.port == k.port() || filledIn(s.port) || s.port == "" && k.has(k.address(s.address))
	})
}

// compare names servers that are no API servers, and API servers that are not in
// the pool.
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

// idle judges a limit of an idle connection; 0 is none.
func idle(what string, limit time.Duration, line int) (out Findings) {
	if limit <= 0 || limit >= idleLeast {
		return nil
	}
	out.add(line, fmt.Sprintf("%s: connections that are idle for %v are closed; a watch without events is idle for longer", what, limit),
		"set it to "+idleFix)
	return out
}
