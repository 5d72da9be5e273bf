package upgrade

import (
	"fmt"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/plain"
)

// timed records findings that share a timing.
type timed struct {
	timing finding.Timing
	report *Report
}

// before returns a recorder for findings that affect a minor version and all later ones.
func (l *checker) before(minor release.Since) timed {
	return timed{finding.Timing{Before: int(min(max(minor, l.first()), l.last()))}, &l.Report}
}

func (t timed) under(heading, item string) timed {
	t.timing.Heading = heading
	t.timing.Item = plain.Line(item)
	return t
}

func (t timed) note(level finding.Level, check, fix, format string, args ...any) {
	f := finding.Finding{Level: level, Check: check, Fix: fix, Problem: plain.Line(fmt.Sprintf(format, args...)), Timing: t.timing}
	(*finding.List)(&t.report.Findings).Add(f)
}

// running returns the version of the newest API server, or "".
func (r Report) running() string {
	if len(r.From) == 0 {
		return ""
	}
	return r.From[len(r.From)-1]
}

func (r Report) old() bool { return !release.Recent.In(r.running()) }

// crosses reports whether the upgrade introduces a behaviour.
func (r Report) crosses(s release.Since) bool { return !s.In(r.running()) && s.In(r.To) }

// first returns the first minor version that the upgrade installs, and last the target's.
func (r Report) first() release.Since {
	if r.running() == "" {
		return r.last()
	}
	return min(release.Since(release.Minor(r.running())+1), r.last())
}

func (r Report) last() release.Since { return release.Since(release.Minor(r.To)) }

// affects returns the first minor version that a finding affects.
func (r Report) affects(f finding.Finding) release.Since {
	if f.Timing.Before != 0 {
		return release.Since(f.Timing.Before)
	}
	return min(max(r.first(), release.Upgrades+1), r.last())
}

// path returns the versions through which the upgrade goes.
func (l *checker) path() []release.Target {
	from := release.Target{Kubernetes: l.running()}
	if all := l.etcdVersions(); len(all) > 0 {
		from.Etcd = all[len(all)-1]
	}
	to := release.Target{Kubernetes: l.To, Etcd: l.etcd}
	var manual []release.Target
	if l.crosses(release.Upgrades) && l.last() > release.Upgrades {
		start := release.Target{Kubernetes: release.Newest("kubernetes", release.Upgrades.String()), Etcd: from.Etcd}
		manual, from = release.Path(from, start, nil), start
		if usual := release.Set(start.Kubernetes)["etcd"]; from.Etcd != "" && release.Compare(from.Etcd, usual) < 0 {
			from.Etcd = usual
		}
	}
	return append(manual, release.Path(from, to, l.ob.Goal.File.Spec.Through())...)
}

// firstWith finds the first version of a binary on the path that has a problem. It returns a recorder for that point, and the version,
// which is "" if there is none.
func (l *checker) firstWith(binary string, problem func(version string) bool) (timed, string) {
	for _, t := range l.targets {
		version := t.Kubernetes
		if binary == model.Etcd.String() {
			version = t.Etcd
		}
		if problem(version) {
			return l.before(release.Since(release.Minor(t.Kubernetes))), version
		}
	}
	return l.before(l.last()), ""
}
