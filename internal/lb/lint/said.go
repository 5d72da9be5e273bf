package lint

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/util/finding"
)

// Answer is the result of a load balancer's own configuration check: haproxy -c, nginx -t or keepalived -t.
type Answer struct {
	Version string // its version output
	Output  string
	Failed  bool
	// Away is true if the check did not run on the load balancer's host, so that files, names, interfaces and the version may differ.
	Away bool
}

// remarks matches each load balancer's diagnostics, and captures the severity, file, line and message.
var remarks = map[string]*regexp.Regexp{
	"haproxy":    regexp.MustCompile(`^\[(ALERT|WARNING)\].*?\(\d+\) : (?:config : )?(?:(?:parsing )?\[([^\]]+):(\d+)\] ?:? ?)?(.+)$`),
	"nginx":      regexp.MustCompile(`\[(emerg|alert|crit|error|warn)\] (?:\d+#\d+: )?()()(.+)$`),
	"keepalived": regexp.MustCompile(`^()(?:\((\S+): Line (\d+)\) )?(.+)$`),
}

var (
	// inFile matches the location at the end of an nginx message.
	inFile = regexp.MustCompile(`^(.*) in (\S+):(\d+)$`)
	// sums matches lines that only summarize earlier diagnostics.
	sums = regexp.MustCompile(`^(?:Error\(s\) found|Fatal errors found|Warnings were found|SECURITY VIOLATION)`)
	// local matches errors that depend on the machine.
	local = regexp.MustCompile(`(?i)permission denied|no such file|` +
		`(?:unable to|could not|cannot|failed to) (?:stat|load|open|read|resolve|bind|assign)|` +
		`not found in upstream|find (?:user|group)|getpwnam|getgrnam|interface|address already in use`)
	// newer matches errors about keywords that another version may support.
	newer  = regexp.MustCompile(`(?i)unknown (?:keyword|directive|option|parameter)`)
	number = regexp.MustCompile(`\d+\.\d+(?:\.\d+)?`)
	names  = map[string]string{"haproxy": "HAProxy", "nginx": "nginx", "keepalived": "Keepalived"}
)

// Heard interprets the result of a load balancer's own check. It returns a one-line summary, and the diagnostics as findings. place maps
// a file and line in the output to those that the user knows.
func Heard(kind string, a Answer, place func(file string, line int) (string, int)) (asked string, out Findings) {
	who := strings.TrimSpace(names[kind] + " " + number.FindString(a.Version))
	refused, unsure := false, ""
	for l := range strings.Lines(a.Output) {
		m := remarks[kind].FindStringSubmatch(strings.TrimSpace(l))
		if m == nil || sums.MatchString(m[4]) {
			continue
		}
		if in := inFile.FindStringSubmatch(m[4]); kind == "nginx" && in != nil {
			m = []string{"", m[1], in[2], in[3], in[1]}
		}
		if a.Away && local.MatchString(m[4]) {
			unsure = cmp.Or(unsure, m[4])
			continue
		}
		line, _ := strconv.Atoi(m[3])
		f := finding.Finding{Level: finding.Note, Problem: who + " says: " + m[4], Fix: "fix it according to the load balancer's documentation"}
		f.File, f.Line = place(m[2], line)
		if a.Away && newer.MatchString(m[4]) {
			f.Fix = "fix it, unless the load balancer runs a version that supports it"
		}
		if m[1] == "ALERT" || m[1] == "emerg" {
			f.Level, refused = finding.Error, true
		}
		out = append(out, f)
	}
	switch {
	case refused:
		return fmt.Sprintf("%s rejects the configuration (%s)", who, checks[kind]), out
	case a.Failed && unsure != "" && kind != "keepalived":
		return fmt.Sprintf("%s cannot validate the configuration on this machine: %s", who, unsure), out
	case a.Failed && kind != "keepalived":
		return fmt.Sprintf("%s failed without giving a reason (%s)", who, checks[kind]), out
	}
	return fmt.Sprintf("%s accepts the configuration (%s)", who, checks[kind]), out
}

var checks = map[string]string{"haproxy": "haproxy -c", "nginx": "nginx -t", "keepalived": "keepalived -t"}

// Merge adds the findings from Heard to files, and stores its summary in the first file. It skips duplicates, and notes on lines that
// already have a finding.
func Merge(files []File, asked string, remarks Findings) []File {
	for _, r := range remarks {
		at := slices.IndexFunc(files, func(f File) bool { return f.Name == r.File })
		if at < 0 {
			at, r.File = 0, files[0].Name
		}
		f := &files[at]
		same := func(o finding.Finding) bool {
			return o.Line == r.Line && (r.Level == finding.Note && r.Line > 0 || o.Problem == r.Problem)
		}
		if !slices.ContainsFunc(f.Findings, same) {
			f.Findings = append(f.Findings, r)
			slices.SortStableFunc(f.Findings, func(a, b finding.Finding) int { return cmp.Compare(a.Line, b.Line) })
		}
	}
	files[0].Asked = asked
	return files
}

// Code returns a directive that would make the load balancer run or load code while it checks the configuration, or "" if there is none.
func (c Config) Code() string {
	loads := regexp.MustCompile(`^(?:lua-load|lua-prepend|perl|js_|lua_|.*_by_lua)`)
	var list []statement
	if c.Kind == "haproxy" {
		for _, s := range sections(c.Text) {
			list = append(list, s.block...)
		}
	} else {
		list, _ = readerOf(c.Kind, c.Text).statements(0) // use whatever can be parsed
	}
	for _, s := range nested(list) {
		own := strings.HasPrefix(s.arg(1), "modules/") || strings.HasPrefix(s.arg(1), "/usr/") && strings.Contains(s.arg(1), "/nginx/modules/")
		if loads.MatchString(s.name()) || s.name() == "load_module" && (!own || strings.Contains(s.arg(1), "..")) {
			return s.name() + " " + s.arg(1)
		}
	}
	return ""
}

// Checked returns a copy of the text that the load balancer can check without side effects: nginx would create its log and PID files.
// whole reports whether the configuration is complete, rather than a fragment.
func (c Config) Checked() (text []byte, whole bool) {
	text = slices.Clone(c.Text)
	if c.Kind != "nginx" {
		return text, c.Kind != "haproxy" || !isFragment(sections(text))
	}
	top, err := readerOf(c.Kind, text).statements(0)
	if err != nil {
		return text, true
	}
	for _, s := range nested(top) {
		if slices.Contains([]string{"pid", "lock_file", "error_log", "access_log", "user"}, s.name()) {
			for i := s.from; i < s.to; i++ {
				if text[i] != '\n' {
					text[i] = ' '
				}
			}
		}
	}
	return text, len(all(top, "events")) > 0
}
