package doctor

import (
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/check/health"
	"quorate.dev/quorate/internal/check/leads"
	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/check/support"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// unexplained are the checks that say what fails on a host, but not what has caused that.
var unexplained = []string{"service", "settings", "runtime", model.EtcdCheck, model.FilesCheck, model.NodeFilesCheck, "registration",
	nodeCheck, "network-plugin", podnetwork.Check, "pod", "kube-proxy", "taints", health.LeaderCheck, health.ControllerCheck,
	health.ServiceCheck, health.PodCreationCheck, health.APIServiceCheck, "admission", "dns-loop"}

// stateScript returns the script that reads the state of a host.
func (s *Seen) stateScript(id model.HostID) string {
	var units []string
	for v := range model.NumComponents {
		if is := s.Facts[id].Services[v]; s.Goal.Host(id).Services[v] != nil && !is.Pod && slices.Contains(compared, v) {
			units = append(units, s.Goal.LayoutOn(id).Service(v))
		}
	}
	return hoststate.Script(units...)
}

// lastWords returns the fatal error of a component, which may be systemd's reason for not starting it.
func (s *Seen) lastWords(id model.HostID, v model.Component) (string, bool) {
	if s.states[id] == nil {
		return "", false
	}

	found, _ := lists.Find(s.states[id].Services, func(is hoststate.Service) bool { return is.Name == s.Goal.LayoutOn(id).Unit(v) })
	if len(found.Errors) == 0 || !found.Errors[0].Fatal {
		return "", false
	}
	return support.Scrub(found.Errors[0].Text), true
}

// addEvidence adds errors from the logs, and leads, unless the first cause explains itself.
func (s *Seen) addEvidence(r *Report) {
	r.Logs = []leads.LogEntry{}
	r.Leads = []leads.Lead{}

	// A disk that was slow some minutes ago need not explain what fails now.
	errors := lists.Where(r.Causes, func(f finding.Finding) bool { return f.Level == finding.Error && f.Check != "slow-disk" })
	isUnexplained := func(f finding.Finding) bool { return slices.Contains(unexplained, f.Check) }
	if !slices.ContainsFunc(errors, isUnexplained) && (len(errors) > 0 || len(r.Symptoms) == 0) {
		return
	}

	objects := s.objects
	for _, f := range errors {
		objects.Complaints = append(append(objects.Complaints, f.Problem), f.Symptoms...)
	}

	mayRemain := func(f finding.Finding) bool { return !f.ByApply || f.Check == health.LeaderCheck } // a restart may not help that one
	hosts := s.searchedHosts(lists.Where(errors, func(f finding.Finding) bool { return isUnexplained(f) && mayRemain(f) }))
	r.Logs = leads.Logs(hosts, objects.Complaints...)
	r.Leads = leads.Find(hosts, objects)
}

// searchedHosts returns the hosts whose state is known. Those that the findings name, or that have a failing service, are suspect.
func (s *Seen) searchedHosts(findings []finding.Finding) (hosts []leads.Host) {
	surveyed := lists.Where(s.LoggedIn(), func(id model.HostID) bool { return s.states[id] != nil })
	hasDownService := func(id model.HostID) bool {
		return slices.ContainsFunc(s.states[id].Services, func(v hoststate.Service) bool { return v.Down })
	}
	// Without the API, the services of all other hosts complain too.
	explainsOutage := s.API.Err != nil && slices.ContainsFunc(surveyed, hasDownService)

	for _, id := range surveyed {
		isNamed := slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Host == string(id) })
		isUnready := s.Facts[id].Up(model.APIServer) && !s.Facts[id].Readyz
		complains := isUnready || len(s.states[id].Failing()) > 0
		fails := hasDownService(id) || (complains && !explainsOutage)
		hosts = append(hosts, leads.Host{State: s.states[id], Name: string(id), Suspect: isNamed || fails})
	}
	return hosts
}

// evidence formats the errors that no finding quotes, and the leads.
func (r Report) evidence() string {
	var b strings.Builder
	for _, e := range r.Logs {
		quotes := func(f finding.Finding) bool {
			isWhole := strings.Contains(f.Problem+strings.Join(f.Symptoms, "\n"), e.Message)
			isParaphrased := f.Check != "runtime" && isSameSandboxError(e.Message, f.Problem) // that check names pods, not their error
			return f.Host == e.Host && (isWhole || isParaphrased)
		}
		if !slices.ContainsFunc(r.Causes, quotes) {
			b.WriteString(e.String() + "\n")
		}
	}
	for _, l := range r.Leads {
		b.WriteString(l.String() + "\n")
	}
	return b.String()
}

// incidental matches what changes as an error is quoted by the next layer, or occurs again.
var incidental = regexp.MustCompile(`\\|[0-9a-f]{8,}`)

// isSameSandboxError compares the innermost errors, because the runtime, the kubelet and the event each put their own words first.
func isSameSandboxError(message, problem string) bool {
	if !strings.Contains(message, "sandbox") || !strings.Contains(problem, "sandbox") {
		return false
	}

	const distinctive = 60
	problem = incidental.ReplaceAllString(problem, "")
	message = incidental.ReplaceAllString(message, "")
	return len(problem) >= distinctive && strings.Contains(message, problem[len(problem)-distinctive:])
}
