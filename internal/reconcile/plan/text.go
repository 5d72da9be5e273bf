package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"quorate.dev/quorate/internal/model"
)

const (
	fewHosts = 8  // a longer list of hosts is abbreviated
	wide     = 32 // host columns are aligned up to this width

	fewTitles = 4 // the most blocked steps to list for one reason
)

// Text formats the plan for the terminal: the stages in order with their risks, one line for a step that
// many hosts share, then what is blocked or deferred, notes, and a summary as the last line.
func (p Plan) Text() string {
	var b strings.Builder
	for i, st := range p.Stages {
		if st.Stop != "" && (i == 0 || st.Stop != p.Stages[i-1].Stop) {
			fmt.Fprintf(&b, "== To %s\n", st.Stop)
		}
		fmt.Fprintf(&b, "Stage %d\n", i+1)
		st.write(&b)
	}
	section(&b, "Blocked. Nothing will start until you resolve this:", p.Blocked)
	section(&b, "Deferred. The rest of the plan continues"+awaited(p.Deferred), p.Deferred)
	for _, n := range p.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	p.Ending().write(&b)
	b.WriteString(p.Summary() + "\n")
	return b.String()
}

// awaited returns the end of the heading for deferred steps, which says what to do about the hosts that they wait for. It suggests
// removing a host from the file only if the cluster does not see it either.
func awaited(refused []Refused) string {
	says := " without this:"
	for _, r := range refused {
		var away UnreachedError
		switch {
		case !errors.As(r.Err, &away) || away.Barred:
		case !away.Missed || away.Left:
			return ". Bring the host back and apply again:"
		default:
			says = ". Bring the host back and apply again, or remove it from the file:"
		}
	}
	return says
}

// Reasons returns why steps were refused, one line per reason, with all hosts that it concerns.
func Reasons(refused []Refused) (out []string) {
	var lines []line
	for _, r := range refused {
		id, text, named := r.reason()
		lines = append(lines, line{[]model.HostID{id}, text, named})
	}
	for _, l := range fold(lines) {
		if !l.named {
			l.text = Hosts(l.hosts) + ": " + l.text
		}
		out = append(out, l.text)
	}
	return out
}

// Summary describes the plan in one line.
func (p Plan) Summary() string {
	if p.Empty() {
		return "nothing to do"
	}
	risk := p.Risk().String()
	if p.OlderFile && p.Risk() == Safe {
		risk = "reverts newer changes"
	}
	s := fmt.Sprintf("%s, %s, risk: %s", count(len(p.Stages), "stage"), count(p.steps(), "step"), risk)
	if n := len(p.Blocked); n > 0 {
		s += fmt.Sprintf("; blocked: %s", count(n, "step"))
	}
	if n := len(p.Deferred); n > 0 {
		s += fmt.Sprintf("; deferred: %s", count(n, "step"))
	}
	return s
}

// Risk returns the highest risk of any stage.
func (p Plan) Risk() (most Risk) {
	for _, st := range p.Stages {
		most = max(most, st.Risk)
	}
	return most
}

func (p Plan) steps() (n int) {
	for _, st := range p.Stages {
		n += len(st.Steps)
	}
	return n
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// line is a text that applies to one or more hosts.
type line struct {
	hosts []model.HostID
	text  string
	named bool // the text includes the host's name
}

// fold merges lines with the same text, in order of first appearance.
func fold(lines []line) (out []line) {
	at := map[string]int{}
	for _, l := range lines {
		i, seen := at[l.text]
		if !seen {
			at[l.text] = len(out)
			out = append(out, line{slices.Clone(l.hosts), l.text, l.named})
			continue
		}
		out[i].hosts = append(out[i].hosts, l.hosts...)
	}
	for i := range out {
		slices.Sort(out[i].hosts)
		out[i].hosts = slices.Compact(out[i].hosts)
	}
	return out
}

// Hosts formats a list of hosts, abbreviating a long one with a count.
func Hosts(hosts []model.HostID) string {
	rest := ""
	if n := len(hosts); n > fewHosts {
		hosts, rest = hosts[:fewHosts-2], fmt.Sprintf(" and %d more", n-fewHosts+2)
	}
	return model.Join(hosts, " ") + rest
}

// Lines formats the steps as pairs of hosts and what is done on them.
func (st Stage) Lines() (out [][2]string) {
	for _, l := range st.lines() {
		out = append(out, [2]string{Hosts(l.hosts), l.text})
	}
	return out
}

func (st Stage) lines() []line {
	var lines []line
	for _, s := range st.Steps {
		a := s.About()
		text := a.Title
		if a.Why != "" {
			text += " (" + a.Why + ")"
		}
		if a.Irreversible {
			text += " (cannot be undone)"
		}
		lines = append(lines, line{hosts: []model.HostID{a.Host}, text: text})
	}
	return fold(lines)
}

func (st Stage) write(b *strings.Builder) {
	writeLines(b, st.lines())
	for _, say := range st.Reasons {
		fmt.Fprintf(b, "  %s\n", say)
	}
}

func writeLines(b *strings.Builder, lines []line) {
	width := 0
	for _, l := range lines {
		if n := utf8.RuneCountInString(Hosts(l.hosts)); n <= wide {
			width = max(width, n)
		}
	}
	for _, l := range lines {
		fmt.Fprintf(b, "  %-*s  %s\n", width, Hosts(l.hosts), l.text)
	}
}

// section writes refused steps grouped by reason, each with the steps that it blocks.
func section(b *strings.Builder, title string, refused []Refused) {
	if len(refused) == 0 {
		return
	}
	fmt.Fprintf(b, "%s\n", title)
	var reasons []line
	waits := map[string][]string{}
	for _, r := range refused {
		host, reason, named := r.reason()
		what := r.Step.Title
		if host != r.Step.Host {
			what = string(r.Step.Host) + ": " + what
		}
		reasons = append(reasons, line{[]model.HostID{host}, reason, named})
		if !slices.Contains(waits[reason], what) {
			waits[reason] = append(waits[reason], what)
		}
	}
	for _, l := range fold(reasons) {
		head := Hosts(l.hosts) + ": "
		if l.named {
			head = ""
		}
		fmt.Fprintf(b, "  %s%s\n", head, l.text)
		what := waits[l.text]
		if n := len(what); n > fewTitles {
			what = append(what[:fewTitles-1:fewTitles-1], fmt.Sprintf("%d more", n-fewTitles+1))
		}
		fmt.Fprintf(b, "      blocks: %s\n", strings.Join(what, "; "))
	}
}
