package status

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// OtherCertificate is a certificate that apply does not renew.
type OtherCertificate struct {
	Certificate
	Kind observe.ExpiryKind `json:"kind"`
	Path string             `json:"path"`
}

// Failures returns the problems other than risks: what is down, or could not be queried.
func (s Status) Failures() []string { return s.problemsOf(problemDown, problemUnknown) }

// risks reports upcoming expiries, a stopped maintenance timer, and failing backups.
func (s *Status) risks(ob *observe.Observation, now time.Time) {
	s.OtherCertificates = []OtherCertificate{}
	for _, e := range ob.Expiries(now) {
		if e.Kind == observe.ManagedExpiry {
			continue
		}
		c := Certificate{Host: e.Host, Name: e.Name, NotAfter: e.NotAfter, Days: daysLeft(e.NotAfter, now), Due: e.Soon}
		if e.Soon {
			c.Problem = e.When(now)
		}
		s.OtherCertificates = append(s.OtherCertificates, OtherCertificate{c, e.Kind, e.Path})
	}
	var down, atRisk, notes finding.List // a List merges the same finding on several hosts
	for _, r := range ob.Risks(now) {
		switch {
		case r.Kind == observe.ManagedExpiry && s.due(r.Host), r.Kind == observe.UserExpiry && r.Expired: // certs has reported it
		case r.Expired:
			down.Add(r.Finding)
		case r.Urgent:
			atRisk.Add(r.Finding)
		default:
			notes.Add(r.Finding)
		}
	}
	s.addProblems(problemDown, lists.Map(down, finding.Finding.Summary)...)
	s.addProblems(problemAtRisk, lists.Map(atRisk, finding.Finding.Summary)...)
	s.Notes = append(s.Notes, lists.Map(notes, finding.Finding.Summary)...)
}

// due reports whether apply would renew a certificate on a host now.
func (s *Status) due(host string) bool {
	return slices.ContainsFunc(s.Certificates, func(c Certificate) bool { return c.Due && string(c.Host) == host })
}

func daysLeft(notAfter, now time.Time) int { return int(notAfter.Sub(now).Hours() / 24) }

// watched returns the certificates that count toward a host's row. One that a kubelet rotates counts only if its rotation is overdue.
func (s Status) watched() []Certificate {
	all := slices.Clone(s.Certificates)
	for _, c := range s.OtherCertificates {
		if c.Due || c.Kind == observe.CAExpiry || c.Kind == observe.ManualExpiry {
			all = append(all, c.Certificate)
		}
	}
	return all
}

// caRows returns one row for each CA, plus one for each copy of it that expires on a different day.
func (s Status) caRows() (rows [][]string) {
	for _, c := range s.OtherCertificates {
		row := []string{c.Name, c.NotAfter.UTC().Format(time.DateOnly), fmt.Sprintf("%d days", c.Days)}
		if c.Kind == observe.CAExpiry && !slices.ContainsFunc(rows, func(old []string) bool { return slices.Equal(old, row) }) {
			rows = append(rows, row)
		}
	}
	return rows
}
