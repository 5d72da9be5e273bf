package doctor

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

const slowSyncs = 3

func (s *Seen) clocks(found say) {
	const fix = "correct the clock that is wrong and enable time synchronization there with `timedatectl set-ntp true`"
	all := s.LoggedIn()
	off := func(from time.Duration) []model.HostID {
		return slices.DeleteFunc(slices.Clone(all), func(id model.HostID) bool { return !observe.ClockSkewed(s.Facts[id].Offset - from) })
	}
	for _, id := range off(0) {
		by := s.Facts[id].Offset
		if len(all) > 1 && len(off(by)) == 0 {
			found("", fix, "this machine's clock differs from the hosts' clocks by %s", by.Abs().Round(time.Second))
			return
		}
		found(id, fix, "its clock differs from this machine's by %s", by.Round(time.Second))
	}
}

func (s *Seen) runtimes(found say) {
	for _, id := range s.LoggedIn() {
		if unit, hung := s.Goal.LayoutOn(id).Unit(model.Containerd), s.hungRuntime(id); hung != nil {
			found(id, hung[0].fix, "%s", hung[0].problem)
		} else if blocked := strings.Fields(s.hosts[id].Text("blocked")); len(blocked) > 0 {
			found(id, "remove the firewall or NAT rule that matches this port; kubectl exec, attach and port-forward need the streaming port",
				"%s listens on %s, but connections from the node itself fail", unit, strings.Join(blocked, ", "))
		}
	}
}

func (s *Seen) expiredTokens(found say) {
	for _, id := range s.LoggedIn() {
		if token := s.hosts[id].Text("token"); token != "" && s.Facts[id].KubeletCert == nil && s.tokens != nil && !s.tokens[token] {
			found(id, runApply+", which needs no token; or join again with a new token from `quorate token create`",
				"the kubelet has no certificate yet, and its bootstrap token %s has expired or was deleted", token)
		}
	}
}

func (s *Seen) slowDisks(found say) {
	for _, id := range s.LoggedIn() {
		if n, _ := strconv.Atoi(s.hosts[id].Text("slow")); n >= slowSyncs {
			found(id, "give etcd a faster or dedicated disk", "etcd waited more than a second for its disk %d times in the last 10 minutes", n)
		}
	}
}

func (s *Seen) etcd(found say) {
	for _, silent := range s.Have.Partitions() {
		fix := "open the etcd ports between these hosts"
		if silent.Hangs {
			fix = "check its log and its disk, or restart it"
		}
		found(silent.Host, fix, "%s", silent)
	}
	s.alarms(found)
}

// signs are fatal log messages that a restart does not fix.
var signs = []struct {
	says *regexp.Regexp
	fix  string
}{
	{regexp.MustCompile(`unknown flag|flag provided but not defined|invalid argument ".*" for|does not take any arguments|unknown command`),
		"fix the flag; a list is a single comma-separated value without spaces, quoted when inside YAML's { } and [ ]"},
	{regexp.MustCompile(`read-only file system`), "make that path writable or configure another; for volume plugins, set " +
		"the kubelet's volumePluginDir and the controller-manager's flex-volume-plugin-dir"},
	{regexp.MustCompile(`address already in use`), "stop the process that listens on that port; `ss -ltnp` shows it"},
	{regexp.MustCompile(`failed to load (?i:kubelet) config file`), "fix that file"},
}

var (
	// fatal matches the messages that processes log as they exit, in the formats of klog, zap and the flag packages.
	fatal = regexp.MustCompile(`^F\d{4} |"command failed"|^Error: |^panic: |"level":"(fatal|panic)"|^flag provided`)
	// mentionsError matches most other errors.
	mentionsError = regexp.MustCompile(`(?i)error|fail|cannot|unable|invalid|denied|no such|unknown|in use|read-only|not defined|does not`)
	// klogHead matches klog's line header, which says nothing about the cause.
	klogHead = regexp.MustCompile(`^[IWEF]\d{4} [^\]]*\] `)
)

// fatalLine returns the last fatal line of a log, or else its last line, unless that explains nothing. Lines on stdout can overtake those
// on stderr, so an error just before the last line is preferred.
func fatalLine(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	slices.Reverse(lines)

	line, found := lists.Find(lines, fatal.MatchString)
	if !found {
		line, found = lists.Find(lines[:min(len(lines), 2)], isError)
	}
	if !found && !hoststate.IsRoutine(lines[0]) {
		line = lines[0]
	}
	return klogHead.ReplaceAllString(line, "")
}

func isError(line string) bool { return mentionsError.MatchString(line) && !hoststate.IsRoutine(line) }

// ending returns the fatal message of a component that is not running, and its fix if it is a known one.
func (s *Seen) ending(id model.HostID, v model.Component) (words, fix string) {
	if is := s.Facts[id].Services[v]; !is.CrashLooping && !is.Restarting && !is.Young && !is.Pod {
		return "", "" // its log may be from an earlier fault
	}
	words = fatalLine(s.hosts[id].Text("log " + s.Goal.LayoutOn(id).Unit(v)))
	if last, ok := s.lastWords(id, v); ok {
		words = last
	}
	for _, sign := range signs {
		if sign.says.MatchString(words) {
			return words, sign.fix
		}
	}
	return words, ""
}

func (s *Seen) settings(found record) {
	for _, id := range s.LoggedIn() {
		for _, v := range s.down(id) {
			if words, fix := s.ending(id, v); fix != "" {
				report := found.manual
				if h := s.Have.Hosts[id]; !s.Goal.Host(id).Services[v].IsAdopted() &&
					model.Differs(h.Components[v].Disk, s.Goal.Want.Hosts[id].Components[v].Disk) {
					fix = runApply + ", because its configuration differs from the cluster file; or " + fix
					report = found.byApply
				}
				report(id, fix, "%s exits with: %s", v, words)
			}
		}
	}
}

// services reports the components that are down. It orders them by component and then by host, because a scheduler also exits when etcd
// has stopped on other hosts.
func (s *Seen) services(found record) {
	type instance struct {
		id model.HostID
		v  model.Component
	}
	var all []instance
	for _, id := range s.LoggedIn() {
		for _, v := range s.down(id) {
			all = append(all, instance{id, v})
		}
	}
	slices.SortStableFunc(all, func(a, b instance) int { return s.rank(a.id, a.v) - s.rank(b.id, b.v) })
	for _, i := range all {
		is := s.Facts[i.id].Services[i.v]
		if at := s.Goal.LayoutOn(i.id); is.Pod {
			is.Logs = "tail -n 50 " + at.Kubelet.PodLogs + "/kube-system_" + at.Unit(i.v) + "-*/*/*.log"
		}
		if is.Young {
			is.Word = "starting again"
		}
		read := "read its log on the host with `" + is.Logs + "`"
		switch words, fix := s.ending(i.id, i.v); {
		case fix != "": // settings has reported it
		case words == "" && is.Pod && !s.applyMayHelp(i.id, i.v) && !s.lacksImages(i.id):
			found.manual(i.id, read+"; if it has none, look for its name in `journalctl -n 200 -u kubelet`", "%s is %s", i.v, is.Word)
		case words == "" && !is.Pod && (is.Restarting || is.Young) && !s.applyMayHelp(i.id, i.v):
			found.manual(i.id, read, "%s is %s", i.v, is.Word)
		case words == "":
			found.byApply(i.id, runApply+" to start it", "%s is %s", i.v, is.Word)
		case s.applyMayHelp(i.id, i.v):
			found.byApply(i.id, runApply+"; or, if it keeps exiting, "+read, "%s is %s; from its log: %s", i.v, is.Word, words)
		case mentionsError.MatchString(words):
			found.manual(i.id, "correct the cause of that error; "+read, "%s is %s; from its log: %s", i.v, is.Word, words)
		default:
			found.manual(i.id, read, "%s is %s; from its log: %s", i.v, is.Word, words)
		}
	}
}

// lacksImages reports whether an apply would import images on a host.
func (s *Seen) lacksImages(id model.HostID) bool {
	present, known := s.Have.Hosts[id].Images.Get()
	return known && !s.Goal.Want.Hosts[id].Images.Or(present).Without(present).IsEmpty()
}

// applyMayHelp reports whether an apply would do more for a component that has exited than systemd or the kubelet does by restarting it.
func (s *Seen) applyMayHelp(id model.HostID, v model.Component) bool {
	have, want := s.Have.Hosts[id], s.Goal.Want.Hosts[id]
	changesFiles := model.Differs(have.Components[v].Disk, want.Components[v].Disk) || model.Differs(have.Binaries, want.Binaries)
	certs, wantsCerts := want.Certs.Get()
	issuesCerts := wantsCerts && have.Certs.Not(certs)
	if changesFiles || issuesCerts || have.Etcd.DataLost || !have.Origin.Found() {
		return true
	}

	// It may be waiting for something else, which only an apply starts.
	return slices.ContainsFunc(s.LoggedIn(), func(id model.HostID) bool {
		return slices.ContainsFunc(s.down(id), func(v model.Component) bool {
			is := s.Facts[id].Services[v]
			return !is.Restarting && !is.Young && !is.Pod
		})
	})
}
