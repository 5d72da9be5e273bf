package observe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// urgent is how long before it expires a certificate that quorate does not renew makes the cluster unhealthy.
	urgent = 30 * day
	// lateRun is how long the maintenance timer may go without a run, and how long a snapshot may be overdue.
	lateRun = 20 * time.Minute

	timerLog = "`journalctl -u quorate-keep`"
	runTimer = "run it now with `systemctl start quorate-keep`, and check " + timerLog
)

// Risk is something that has expired or will, or a failure of backups. Host is empty if it concerns the whole cluster.
type Risk struct {
	finding.Finding
	Kind    ExpiryKind // empty if it is not about a certificate
	Expired bool
	Urgent  bool // it makes the cluster unhealthy, even if nothing is down yet
}

// Risks returns what status and doctor report about expiry dates, the maintenance timer, backups and rolls.
func (o *Observation) Risks(now time.Time) []Risk {
	return slices.Concat(o.expiring(now), o.timerRisks(now), o.backupRisks(now), o.uploadRisks(now), o.historyRisks(now), o.rollRisks(),
		o.inventoryRisks(), o.keysOnWorkers(), o.LostEtcdClients())
}

// expiring returns one risk per CA, whichever hosts have it, and one for the certificates of a host that were issued together.
func (o *Observation) expiring(now time.Time) (risks []Risk) {
	type group struct {
		host            model.HostID
		what, date, fix string
	}
	var groups lists.Groups[group, Expiry]
	for _, e := range lists.Where(o.Expiries(now), func(e Expiry) bool { return e.Soon }) {
		g := group{e.Host, e.What, e.When(now), e.Fix}
		if e.renewal == renewByExtending {
			g.host = ""
		} else if e.Kind == ManagedExpiry {
			g.what = ""
		}
		groups.Add(g, e)
	}
	for g, all := range groups.All() {
		e := all[0]
		r := Risk{Kind: e.Kind, Expired: now.After(e.NotAfter), Finding: finding.Finding{Host: string(g.host), Check: "certificates",
			Level: finding.Warning, Problem: e.What + " " + g.date, Fix: e.Fix, ByApply: e.renewal == renewByApply}}
		r.Urgent = e.Kind != UserExpiry && (r.Expired || e.Kind != ManagedExpiry && e.NotAfter.Sub(now) < urgent)
		if e.Kind == ManagedExpiry && len(all) > 1 {
			r.Problem = "the certificates " + strings.Join(lists.Map(all, func(e Expiry) string { return e.Name }), ", ") + " " +
				e.when(now, "expire")
		}
		if r.Expired && r.Urgent {
			r.Level = finding.Error
		}
		switch e.Kind {
		case CAExpiry:
			r.Check = "ca"
		case KubeletExpiry:
			r.Check = "kubelet-certificate"
		}
		risks = append(risks, r)
	}
	return risks
}

// When describes when the certificate expires or has expired, without a subject.
func (e Expiry) When(now time.Time) string { return e.when(now, "expires") }

func (e Expiry) when(now time.Time, verb string) string {
	date := e.NotAfter.UTC().Format(time.DateOnly)
	if now.After(e.NotAfter) {
		return "expired on " + date
	}
	left := e.NotAfter.Sub(now)
	if left > 2*day {
		left = left.Truncate(day) // as status counts them
	}
	return fmt.Sprintf("%s on %s (in %s)", verb, date, pki.Span(left))
}

// expiredCA explains which of the cluster's CAs can no longer sign anything.
func expiredCA(shared *pki.Shared, now time.Time) (expired model.ExpiredCA) {
	if shared == nil {
		return expired
	}
	for _, ca := range pki.CAs {
		signer, _ := shared.Signer(ca)
		if end, err := pki.CAExpiry(signer.Cert); err == nil && now.After(end) {
			return model.ExpiredCA{Essential: ca != pki.FrontProxyCA,
				Why: fmt.Sprintf("the %s CA %s: %s", ca, Expiry{NotAfter: end}.When(now), extendCA)}
		}
	}
	return expired
}

func maintenanceRisk(check string, id model.HostID, fix, format string, args ...any) Risk {
	return Risk{Urgent: true,
		Finding: finding.Finding{Level: finding.Warning, Check: check, Host: string(id), Problem: fmt.Sprintf(format, args...), Fix: fix}}
}

// stoppedRisk reports one of quorate's own units that an apply would start again.
func stoppedRisk(check string, id model.HostID, problem string) Risk {
	r := maintenanceRisk(check, id, "run `quorate apply`", "%s", problem)
	r.ByApply = true
	return r
}

// timerRisks reports the hosts on which the maintenance timer has stopped.
func (o *Observation) timerRisks(now time.Time) (risks []Risk) {
	if o.Goal.File.Spec.Keep == nil {
		return nil
	}
	for _, id := range o.LoggedIn() {
		f := o.Facts[id]
		switch k := f.Agent; {
		case k.Timer.Digest != "" && !k.Timer.Valid:
			risks = append(risks, stoppedRisk("timer", id, "the maintenance timer is disabled, or its binary is missing"))
		case k.Timer.Digest == "" && k.Report.At.IsZero(): // it is not installed yet
		case k.Report.At.IsZero() && !k.Installed.IsZero() && now.Add(f.Offset).Sub(k.Installed) > lateRun:
			risks = append(risks, maintenanceRisk("timer", id, runTimer, "the maintenance timer has never reported a run"))
		case !k.Report.At.IsZero() && now.Add(f.Offset).Sub(k.Report.At) > lateRun:
			risks = append(risks, maintenanceRisk("timer", id, runTimer,
				"the maintenance timer has not reported a run since %s", Minute(k.Report.At)))
		}
	}
	return risks
}

// backupRisks reports the snapshots and uploads that failed in the timer's last run, and a newest snapshot that is too old.
func (o *Observation) backupRisks(now time.Time) (risks []Risk) {
	keep := o.Goal.File.Spec.Keep
	if keep == nil {
		return nil
	}
	var newest time.Time
	var failures []string
	allReported := true
	for _, id := range lists.Where(o.Goal.IDs(), func(id model.HostID) bool { return o.Goal.Host(id).Node.Etcd }) {
		f := o.Facts[id]
		report := f.Agent.Report
		allReported = allReported && f.Err == nil
		if at := report.Snapshot.At.Add(-f.Offset); !report.Snapshot.At.IsZero() && at.After(newest) {
			newest = at
		}
		risks = append(risks, failedBackups(id, report)...)
		for _, p := range lists.Without(report.Problems, report.BackupFailures()) {
			failures = append(failures, fmt.Sprintf("%s %s", id, p))
		}
	}
	const fix = "take one now with `quorate etcd snapshot save`, and check " + timerLog + " on the etcd hosts"
	every := time.Duration(keep.Snapshots.EveryHours) * time.Hour
	switch {
	case !allReported: // an unreachable host may have a newer snapshot
	case newest.IsZero() && len(failures) > 0 && len(risks) == 0:
		risks = append(risks, maintenanceRisk("backup", "", fix, "no etcd host reports a scheduled snapshot (%s)", failures[0]))
	case !newest.IsZero() && now.Sub(newest) > every+lateRun:
		risks = append(risks, maintenanceRisk("backup", "", fix, "the newest scheduled snapshot is from %s, but one is due every %d h",
			Minute(newest), keep.Snapshots.EveryHours))
	}
	return risks
}

// Minute formats a time for display, or returns "-" if it is zero.
func Minute(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04Z")
}
