package service

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
)

// Unit holds the settings that differ between the components' unit files.
type Unit struct {
	Cluster     string
	Description string
	Docs        string
	After       []string // ordering only: starting one service never starts another
	Exec        string   // the whole ExecStart value
	Service     []string // extra lines for [Service]
}

// UnitService returns a systemd service for a unit and its files. systemd validates the unit before it takes effect.
func UnitService(name string, u Unit, certs []string, files ...File) Service {
	lines := []string{
		"[Unit]",
		"Description=" + u.Description,
		"Documentation=" + u.Docs,
		"X-Quorate=" + u.Cluster,
		"Wants=network-online.target",
		"After=" + strings.Join(append([]string{"network-online.target"}, u.After...), " "),
		// A component waits for its peers as long as it takes.
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
		"ExecStart=" + u.Exec,
		"Restart=always",
		"RestartSec=2",
	}
	lines = append(lines, u.Service...)
	lines = append(lines, "", "[Install]", "WantedBy=multi-user.target", "")
	s := Service{Name: name, Unit: strings.Join(lines, "\n"), Files: files, Certs: certs}
	s.Verify = [][]string{s.VerifyUnit()}
	return s
}

// strict is the option that makes systemd's warnings fail the validation too.
const strict = "--recursive-errors=no"

// VerifyUnit returns the command that validates the staged unit file.
func (s Service) VerifyUnit() []string {
	return []string{"systemd-analyze", "verify", "--man=no", strict, "{}" + s.Path()}
}

// Lenient returns a validation command without the strict option, if it failed because systemd before 250 lacks that. It returns nil if
// the command failed for another reason.
func Lenient(check []string, failed error) []string {
	exit, is := errors.AsType[*host.ExitError](failed)
	if !is || !slices.Contains(check, strict) || !strings.Contains(exit.Stderr, "option '"+strict) {
		return nil
	}
	return withoutStrict(check)
}

func withoutStrict(check []string) []string {
	return slices.DeleteFunc(slices.Clone(check), func(arg string) bool { return arg == strict })
}

// CommandLine returns the value of ExecStart: the result of Words, quoted, one word per line.
func CommandLine(binary string, flags, extra map[string]string) string {
	words := Words(binary, flags, extra)
	for i := range words[1:] {
		words[i+1] = edit.Quote(words[i+1])
	}
	return strings.Join(words, " \\\n  ")
}

// Words returns a command line: the binary, then the flags in sorted order. Those in extra override and extend those in flags.
func Words(binary string, flags, extra map[string]string) []string {
	all := maps.Clone(flags)
	maps.Copy(all, extra)
	words := []string{binary}
	for _, flag := range slices.Sorted(maps.Keys(all)) {
		for _, value := range Each(all[flag]) {
			words = append(words, "--"+flag+"="+value)
		}
	}
	return words
}

// between separates the values of a repeated flag. No argument can contain it, because the kernel terminates arguments with NUL.
const between = "\x00"

// none is the value of a flag that must be absent.
const none = between + "none"

// Repeated encodes the values of a flag that occurs any number of times, including zero, as one string. Each decodes it.
func Repeated(values []string) string {
	if len(values) == 0 {
		return none
	}
	return strings.Join(values, between)
}

// Each returns the values that Repeated has encoded.
func Each(value string) []string {
	if value == none {
		return nil
	}
	return strings.Split(value, between)
}
