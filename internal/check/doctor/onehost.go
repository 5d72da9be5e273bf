package doctor

import (
	"slices"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/check/leads"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// JudgeHost diagnoses one host by itself, without a cluster file or the API.
func JudgeHost(state *hoststate.State) Report {
	r := Report{Symptoms: []string{}, Unknown: []string{}, Events: []string{}, Logs: []leads.LogEntry{}, Leads: []leads.Lead{},
		Notes: []string{}, Pending: []plan.About{}}
	name := plain.Line(state.Name)
	r.Skipped = []string{"only the services, certificates and disks of " + name + " were checked; for the whole cluster, run " +
		"`quorate doctor` with its file; if there is none, `quorate adopt` writes it and changes nothing"}
	if len(state.Services) == 0 {
		r.Unknown = append(r.Unknown, "no Kubernetes component was found on "+name)
	}
	if state.Incomplete {
		r.Unknown = append(r.Unknown, "not all logs and files of "+name+" could be read within the limits")
	}

	for _, d := range state.Disks {
		least := int64(leastFree)
		if d.Path == "/run" || d.Path == "/tmp" {
			least = leastRun
		}
		if err := d.Require(least); err != nil {
			r.add(finding.Finding{Level: finding.Error, Check: "disk", Host: name, Problem: "the disk mounted at " + err.Error(),
				Fix: freeSpace(host.Quote(d.Path))}, nil)
		}
	}

	var expired []string
	for _, v := range state.Services {
		expired = lists.Add(expired, lists.Map(v.Expired, plain.Line)...)
	}
	if len(expired) > 0 {
		r.add(finding.Finding{Level: finding.Error, Check: "certificates", Host: name,
			Problem: "by its clock, certificates that its components refer to have expired: " + lists.Abridge(expired, ", ", 4),
			Fix:     "if the clock is right, write a cluster file with `quorate adopt`; `quorate plan` then shows what an apply would renew"}, nil)
	}

	suspect := leads.Host{State: state, Name: name, Suspect: true}
	r.addSandboxFailures(suspect)

	causes := []string{"disk", "runtime", "service"}
	failsByExpiry := slices.ContainsFunc(state.Failing(), func(v hoststate.Service) bool { return len(v.Expired) > 0 })
	if failsByExpiry {
		causes = append(causes, "certificates")
	}
	for _, v := range state.Failing() {
		r.add(finding.Finding{Level: finding.Error, Check: "service", Host: name, Problem: plain.Line(v.Name + " " + v.Problem),
			Fix: nextFor(v)}, causes)
	}

	if len(r.Causes) > 0 {
		hosts := []leads.Host{suspect}
		if len(r.Logs) == 0 {
			r.Logs = leads.Logs(hosts)
		}
		if !failsByExpiry {
			r.Leads = leads.Find(hosts, leads.Objects{})
		}
	}
	return r
}

// nextFor returns the first thing to do about a failing service.
func nextFor(v hoststate.Service) string {
	read := "read its log on the host with `" + v.Logs + "`"
	switch {
	case v.Unit != "" && v.Stopped && len(v.Errors) == 0:
		return "unless it was stopped on purpose, run `systemctl start " + host.Quote(v.Unit) + "`; or " + read
	case v.Manifest != "" && v.Down && len(v.Errors) == 0:
		return "look for its name in the kubelet's log with `journalctl -n 200 -u kubelet`"
	}
	return read
}
