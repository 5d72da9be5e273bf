package service

import (
	"context"
	_ "embed"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// Kind is a method of running components on hosts. Its operations return shell code, so that many can be combined in one round trip.
type Kind interface {
	// Path returns the path of a service's definition: its unit file or manifest.
	Path(name string) string
	// Stamped returns the definition with the stamp added, which identifies the configuration that the running process has loaded.
	Stamped(s Service, stamp string) string
	// Begin runs once for all services, after their files are written and before Apply.
	Begin(names []string) string
	// Apply makes the written files take effect.
	Apply(s Service, c Change) string
	// SetOverridesAside moves overrides that change the service's command to the directory $k. It prints two lines for each: the old path
	// and the new one.
	SetOverridesAside(name string) string
	// Diagnose prints the state and log of a service that does not come up.
	Diagnose(name string) string

	// stamp, files and disk implement the methods Stamp, Rendered and Disk of a service.
	stamp(s Service) string
	files(s Service) []host.File
	disk(s Service) string
	// probe adds a service to the probe's variables.
	probe(s Service, vars map[string][]string)
}

// Change is the action that a service needs after its files have been written.
type Change int

// The changes, least disruptive first.
const (
	Keep    Change = iota // the running process is up to date
	Reload                // reread the files without exiting
	Start                 // start for the first time, or after a stop
	Restart               // stop and start again
)

// After returns the least disruptive change that brings a service up to date.
func (s Service) After(running, current bool) Change {
	switch {
	case current:
		return Keep
	case s.Reload && running:
		return Reload
	}
	return Restart
}

// Job is a service whose files have been written, and the change that it needs.
type Job struct {
	Service
	Change
}

// Apply carries out the jobs on one host, in order. It does not wait for the services to come up.
func Apply(ctx context.Context, h host.Host, jobs []Job) error {
	var text strings.Builder
	var kinds []Kind
	names := map[Kind][]string{}
	for _, j := range jobs {
		k := j.kind()
		kinds = lists.Add(kinds, k)
		names[k] = append(names[k], j.Name)
	}
	for _, k := range kinds {
		text.WriteString(k.Begin(names[k]))
	}
	for _, j := range jobs {
		text.WriteString(j.kind().Apply(j.Service, j.Change))
	}
	_, err := sh(ctx, h, "start or reload services", text.String())
	return err
}

// Moved is the old and new path of a file that was moved aside.
type Moved struct{ From, To string }

// SetOverridesAside moves the overrides that change a service's command to the backup directory.
func SetOverridesAside(ctx context.Context, h host.Host, s Service) (moved []Moved, err error) {
	out, err := sh(ctx, h, "move the drop-ins of "+s.Name+" aside",
		"k="+layout.Quorate().Kept+"/$(date -u +%Y%m%dT%H%M%SZ)\n"+s.kind().SetOverridesAside(s.Name))
	lines := strings.Split(out, "\n")
	for i := 0; i+1 < len(lines); i += 2 {
		moved = append(moved, Moved{lines[i], lines[i+1]})
	}
	return moved, err
}

// Diagnose returns the host's view of a service that does not come up: its state, its overrides, and the last lines of its log. Stack
// traces are removed, because they hide the cause.
func Diagnose(ctx context.Context, h host.Host, s Service) (string, error) {
	return sh(ctx, h, "read the log of "+s.Name, s.kind().Diagnose(s.Name))
}

// selinuxNote separates the log in a diagnosis from SELinux's denials.
const selinuxNote = "SELinux is enforcing on this host; to see denials: ausearch -m AVC -ts recent " +
	"(a node-local load balancer needs: setsebool -P httpd_can_network_connect 1)"

// LastLogLine returns the last line of a diagnosis that the service itself wrote, or else the very last line.
func LastLogLine(diagnosis string) string {
	log, _, _ := strings.Cut(diagnosis, selinuxNote)
	lines := strings.Split(strings.TrimSpace(log), "\n")
	for _, line := range slices.Backward(lines) {
		if !bySystemd.MatchString(line) {
			return line
		}
	}
	return lines[len(lines)-1]
}

var bySystemd = regexp.MustCompile(`^(\S+\.service: |(Started|Starting|Stopped|Stopping|Failed to start) \S+\.service|DropInPaths=)`)

// sh runs shell code on the host, and stops at the first command that fails.
func sh(ctx context.Context, h host.Host, what, text string) (string, error) {
	return host.Output(ctx, h, host.Script{What: what, Text: "set -eu\n" + text})
}

//go:embed diagnose.sh
var diagnoseText string

func unitOf(name string) string { return name + ".service" }
