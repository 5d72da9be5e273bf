package upgrade

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// Stage is a run of minor versions, with the findings to resolve before the first of them.
type Stage struct {
	First    string   `json:"first"`
	Last     string   `json:"last"`
	Manual   bool     `json:"manual"` // quorate cannot do these upgrades
	Findings Findings `json:"findings"`
	Changes  []string `json:"changes,omitempty"` // what else quorate changes on the way
}

// route divides the upgrade into stages. A new one starts wherever the owner has something to do.
func (l *checker) route() (stages []Stage) {
	if l.running() == "" || release.Minor(l.running()) >= release.Minor(l.To) {
		return nil
	}
	changes := l.changes()
	for minor := l.first(); minor <= l.last(); minor++ {
		found := lists.Where(l.Findings, func(f finding.Finding) bool { return l.affects(f) == minor })
		if len(stages) == 0 || len(found) > 0 || minor == release.Upgrades+1 {
			stages = append(stages, Stage{First: minor.String(), Manual: minor <= release.Upgrades, Findings: l.merged(found)})
		}
		s := &stages[len(stages)-1]
		if s.Last = minor.String(); !s.Manual {
			s.Changes = append(s.Changes, changes[minor]...)
		}
	}
	return stages
}

// changes returns what quorate does at each minor version, apart from upgrading Kubernetes.
func (l *checker) changes() map[release.Since][]string {
	at := map[release.Since][]string{}
	add := func(minor release.Since, text string) { at[minor] = append(at[minor], text) }
	if l.ob.Have.Origins.Kubeadm() {
		add(release.NoMasterLabel, "replaces the master label")
		add(release.NoMasterTaint, "removes the master taint")
		if !l.ob.Goal.File.Spec.Adopted.OwnImages() {
			add(release.NewRegistry, "uses registry.k8s.io")
		}
	}
	if etcd := l.etcdVersions(); len(etcd) > 0 {
		was := etcd[0]
		for _, t := range l.targets {
			if release.Minor(t.Etcd) > release.Minor(was) {
				add(release.Since(release.Minor(t.Kubernetes)), "upgrades etcd to "+release.Series(t.Etcd))
				was = t.Etcd
			}
		}
	}
	return at
}

var pluralFix = strings.NewReplacer("remove it ", "remove them ", "move its ", "move their ")

// merged combines similar findings, such as those for one feature gate in every component on every host.
func (l *checker) merged(all []finding.Finding) (out Findings) {
	type groupKey struct {
		check, heading string
		index          int // keeps the findings without a heading apart
	}
	var groups lists.Groups[groupKey, finding.Finding]
	for i, f := range all {
		key := groupKey{index: i}
		if f.Timing.Heading != "" {
			key = groupKey{check: f.Check, heading: f.Timing.Heading}
		}
		groups.Add(key, f)
	}
	for _, group := range groups.All() {
		f := group[0]
		if items := lists.Set(lists.Map(group, func(f finding.Finding) string { return f.Timing.Item })); len(items) > 1 {
			f.Problem, f.Fix = f.Timing.Heading+": "+some(items), pluralFix.Replace(f.Fix)
		}
		if fixes := lists.Set(lists.Map(group, func(f finding.Finding) string { return f.Fix })); len(fixes) > 1 {
			f.Fix += " (-o json lists every place)"
		}
		out = append(out, f)
	}
	return out
}

func routeText(stages []Stage) string {
	var b strings.Builder
	for i, s := range stages {
		number := fmt.Sprintf("%-3s ", fmt.Sprint(i+1, "."))
		if len(s.Findings) > 0 {
			fmt.Fprintf(&b, "%sBefore %s:\n", number, s.First)
			for line := range strings.Lines(finding.Text(s.Findings)) {
				b.WriteString("      " + line)
			}
			number = "    "
		}
		fmt.Fprintln(&b, number+s.action())
	}
	return b.String()
}

func (s Stage) action() string {
	versions := s.Last
	if s.First != s.Last {
		versions += ", one minor version at a time"
	}
	if s.Manual {
		return "Upgrade manually to " + versions + " (docs/manual-upgrade.md)"
	}
	return strings.Join(append([]string{"quorate upgrades to " + versions}, s.Changes...), "; ")
}
