package hoststate

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

// LoggedError is a message that a service has logged, once or repeatedly.
type LoggedError struct {
	Text        string // of the last occurrence, without the logger's header
	Count       int
	First, Last time.Time
	// Fatal means that the process logged it as it exited, or that systemd could not start it.
	Fatal bool
}

const (
	// A running service repeats an error that still holds within this time.
	runningWindow = time.Minute
	// A pod that keeps exiting is restarted within five minutes.
	exitingWindow = 6 * time.Minute
	// leaseWindow is longer than any component waits before it retries its Lease.
	leaseWindow = 12 * time.Second
)

var (
	journalLine = regexp.MustCompile(`^(\S+) \S+ ([^\s\[:]+)(?:\[\d+\])?: (.*)`)
	criLine     = regexp.MustCompile(`^(\S+) std(?:out|err) [FP] (.*)`)
	// fatalMessage matches what processes log as they exit, in the formats of klog, zap, logrus, nginx and the flag packages.
	fatalMessage = regexp.MustCompile(`^F\d{4} |"command failed"|^Error: |^panic: |"level":"(fatal|panic)"|level=fatal|^flag provided|` +
		`run\.go:\d+\]|^containerd: |^(nginx:|[\d/]+ [\d:]+) \[emerg\] `)
	loggerHeader = regexp.MustCompile(`^[IWEF]\d{4} [^\]]*\] |^time="[^"]*" level=\w+ (msg=)?`)
	// unitOutcome matches the messages of systemd that say only that a unit has failed.
	unitOutcome = regexp.MustCompile(`Failed with result|^Failed to start |[Mm]ain process exited.*status=(\d\d?|1\d\d|25\d)/|entered failed state|\.service failed\.$`)
	// routine matches errors that healthy components log: about probes, removed pods, missing statistics and their own shutdown. It also
	// matches those of CoreDNS that only repeat, without the details, what it has logged at another level.
	routine = regexp.MustCompile(`^rejected connection.*(EOF|reset by peer|didn't provide a certificate)|^"ExecSync |` +
		`^"ContainerStatus .*NotFound|^setting up serving from embedded etcd failed.*([Ss]erver closed|closed network connection)|` +
		`no relationship found between node|^"Failed to get system container stats"|plugin/kubernetes: (Unhandled Error|Failed to watch)$`)
	varying = regexp.MustCompile(`[0-9a-f]{8,}|\d+`)
	// lostLease matches a component's own report that it cannot hold its Lease or update its Node, without which it does no work.
	lostLease = regexp.MustCompile(`(?i)retrieving (resource|lease) lock|(ensure|update) (node )?lease|register node|updating node status|` +
		`runtime network not ready|skipping pod synchronization`)
)

// parseLine reads a line of the journal, or of a container's log in the format of CRI or Docker.
func parseLine(line string) (e LoggedError, ok bool) {
	var stamp string
	var docker struct{ Log, Time string }
	if m := criLine.FindStringSubmatch(line); m != nil {
		stamp = m[1]
		e.Text = m[2]
	} else if m := journalLine.FindStringSubmatch(line); m != nil {
		stamp = m[1]
		e.Text = m[3]
		e.Fatal = m[2] == "systemd" || strings.HasPrefix(m[2], "(")
	} else if json.Unmarshal([]byte(line), &docker) == nil {
		stamp = docker.Time
		e.Text = strings.TrimSpace(docker.Log)
	}

	at, err := time.Parse(time.RFC3339Nano, stamp)
	if err != nil {
		at, err = time.Parse("2006-01-02T15:04:05-0700", stamp)
	}
	e.First = at
	e.Last = at
	e.Count = 1
	e.Fatal = e.Fatal || fatalMessage.MatchString(e.Text)
	e.Text = withoutHeader(e.Text)
	return e, err == nil && !unitOutcome.MatchString(e.Text) && !routine.MatchString(e.Text)
}

// IsRoutine reports whether a line of a log is an error that healthy components log too.
func IsRoutine(line string) bool { return routine.MatchString(withoutHeader(line)) }

func withoutHeader(message string) string {
	var zap struct{ Msg, Error, Err string } // Kubernetes uses the short key
	if json.Unmarshal([]byte(message), &zap) == nil && zap.Msg != "" {
		return strings.TrimSuffix(zap.Msg+": "+cmp.Or(zap.Error, zap.Err), ": ")
	}
	return loggerHeader.ReplaceAllString(message, "")
}

// parseLog takes the last error before an exit for fatal, if there is no other. Not every component marks it.
func parseLog(log []string) (entries []LoggedError) {
	for _, line := range log {
		e, ok := parseLine(line)
		precedes := func(before LoggedError) bool { return e.Last.Sub(before.Last) <= time.Second }
		last := lists.Where(entries, precedes)

		// That a command such as ExecStartPre has failed is of interest only if it has not said why.
		addsNothing := len(last) > 0 && strings.Contains(strings.ToLower(e.Text), "control process exited, code=exited")
		if ok && !addsNothing {
			entries = append(entries, e)
			continue
		}

		isExplained := slices.ContainsFunc(last, func(before LoggedError) bool { return before.Fatal })
		isExit := addsNothing || strings.Contains(e.Text, "Failed with result 'exit-code'")
		if isExit && len(last) > 0 && !isExplained {
			entries[len(entries)-1].Fatal = true
		}
	}
	return entries
}

// recentErrors groups the lines that differ only in numbers. For a service that is down, its last words come first. For one that runs, it
// is what keeps it from its work, or else what it repeats most.
func recentErrors(log []string, v Service, now time.Time) []LoggedError {
	entries := lists.Where(parseLog(log), func(e LoggedError) bool { return v.mayStillHold(e, now) })
	slices.SortStableFunc(entries, func(a, b LoggedError) int { return a.Last.Compare(b.Last) })

	var groups []LoggedError // the newest is last
	for _, e := range entries {
		key := varying.ReplaceAllString(e.Text, "")
		i := slices.IndexFunc(groups, func(g LoggedError) bool {
			return g.Fatal == e.Fatal && varying.ReplaceAllString(g.Text, "") == key
		})
		if i >= 0 {
			e.Count += groups[i].Count
			e.First = groups[i].First
			groups = slices.Delete(groups, i, i+1)
		}
		groups = append(groups, e)
	}
	slices.Reverse(groups)

	slices.SortStableFunc(groups, func(a, b LoggedError) int {
		if v.Down {
			return prefer(a.Fatal, b.Fatal)
		}
		return cmp.Or(prefer(a.Fatal, b.Fatal), prefer(a.isStall(now), b.isStall(now)), b.Count-a.Count)
	})
	return groups
}

// mayStillHold tells an error of the present fault from one of an earlier run.
func (v Service) mayStillHold(e LoggedError, now time.Time) bool {
	const rounding = time.Second
	isOfThisRun := !e.Last.Before(v.Started.Add(-rounding))
	switch {
	case v.Stopped: // what it logged while it ran has not ended it
		return false
	case v.Down && v.Unit != "": // the present attempt may not have logged anything yet
		return isOfThisRun || (e.Fatal && v.Started.Sub(e.Last) < exitingWindow)
	case v.Down:
		return now.Sub(e.Last) < exitingWindow
	}
	return (isOfThisRun || (e.Fatal && v.wasRestarted)) && now.Sub(e.Last) < runningWindow
}

// prefer orders what has a property before what lacks it.
func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func (e LoggedError) isStall(now time.Time) bool {
	return !e.Fatal && lostLease.MatchString(e.Text) && now.Sub(e.Last) < leaseWindow && e.Last.Sub(e.First) >= leaseWindow/2
}

// stalled describes a service that runs, but keeps reporting that it cannot work.
func (v Service) stalled(now time.Time) string {
	isStall := func(e LoggedError) bool {
		isExpected := !v.hasKubeconfig && strings.Contains(e.Text, "network not ready") // a standalone kubelet has no network plugin
		return e.isStall(now) && !isExpected
	}
	if slices.ContainsFunc(v.Errors, isStall) {
		return "is running, but reports that it cannot work"
	}
	return ""
}
