package cli

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/lb/lint/verify"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/localfile"
)

// maxBalancerFile is the size limit for a load balancer configuration file, in bytes.
const maxBalancerFile = 4 << 20

// lintFiles checks files on this machine. If -f is given, it also compares them with that cluster.
func lintFiles(cmd *cobra.Command, t *target, names []string) (r lint.Report, err error) {
	var known lint.Known
	if cmd.Flags().Changed("file") {
		file, _, err := t.read(cmd, spec.Check)
		if err != nil {
			return r, err
		}
		known = knownOf(file)
	}
	var parts []lint.Part
	for _, name := range names {
		more, err := balancerParts(cmd, name)
		if err != nil {
			return r, usageError{err}
		}
		parts = append(parts, more...)
	}
	for _, c := range lint.Assemble(parts, beside) {
		files, err := c.Lint(known)
		if err != nil {
			return r, usageError{err}
		}
		if !c.IsTemplate() {
			summary, remarks := verify.Run(cmd.Context(), c)
			files = lint.Merge(files, summary, remarks)
		}
		r.Files = append(r.Files, files...)
	}
	return r, nil
}

// balancerParts reads stdin, a file, or a directory. From a directory it reads the files that HAProxy would, or else those of nginx or
// keepalived.
func balancerParts(cmd *cobra.Command, name string) (parts []lint.Part, err error) {
	if name == "-" {
		text, err := localfile.ReadStream(cmd.Context(), "stdin", cmd.InOrStdin(), maxBalancerFile)
		return []lint.Part{{Name: "stdin", Text: text}}, err
	}
	files := []string{name}
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		for _, pattern := range []string{"*.cfg", "nginx.conf", "keepalived.conf", "*.conf"} {
			if files, _ = filepath.Glob(filepath.Join(name, pattern)); len(files) > 0 { // sorted, as HAProxy reads them
				break
			}
		}
		if len(files) == 0 {
			return nil, fmt.Errorf("%s contains no *.cfg or *.conf files; specify the files", name)
		}
	}
	for _, f := range files {
		text, err := localfile.Read(f, maxBalancerFile)
		if err != nil {
			return nil, err
		}
		parts = append(parts, lint.Part{Name: f, Text: text})
	}
	return parts, nil
}

// beside finds included files in the directory of the including file. For an absolute path it tries ever shorter suffixes, because the
// configuration may be a copy from another machine, and the full path would refer to this machine's own file.
func beside(from, pattern string) (parts []lint.Part) {
	dir, patterns := filepath.Dir(from), []string{pattern}
	if filepath.IsAbs(pattern) {
		patterns = nil
		if whole, err := filepath.Abs(dir); err == nil && strings.HasPrefix(pattern, whole+"/") {
			patterns = []string{strings.TrimPrefix(pattern, whole+"/")}
		}
		for rest := pattern[1:]; strings.Contains(rest, "/"); _, rest, _ = strings.Cut(rest, "/") {
			patterns = append(patterns, rest)
		}
	}
	for _, p := range patterns {
		found, _ := filepath.Glob(filepath.Join(dir, p))
		for _, f := range found {
			if text, err := localfile.Read(f, maxBalancerFile); err == nil {
				parts = append(parts, lint.Part{Name: f, Text: text})
			}
		}
		if len(parts) > 0 {
			return parts
		}
	}
	return nil
}

//go:embed lbfiles.sh
var balancersScript string

// readBalancers returns a script that prints a host's configurations, each as a part "file PATH": those that quorate wrote, or else any
// others, using the running HAProxy's arguments to find its files. For the latter, each running load balancer then checks its own
// configuration, in a part "asked KIND" with the version on its first line and the exit code on its last.
func readBalancers(at layout.Layout) string {
	return at.Script(service.Workloads) + "own='" + strings.Join(at.BalancerConfigs(), " ") +
		"' others='" + strings.Join(layout.BalancerConfigs, " ") + "'\n" + balancersScript
}

// lintHost checks the configuration files on a host. It skips those that have nothing to do with API servers.
func lintHost(cmd *cobra.Command, t *target, on string) (r lint.Report, err error) {
	s, err := t.open(cmd, noArtifacts)
	if err != nil {
		return r, err
	}
	defer s.close()
	h := s.hosts[model.HostID(on)]
	if h == nil {
		return r, usageError{fmt.Errorf("--host %s: %s has no such host", on, t.file)}
	}
	reply, err := host.Query(cmd.Context(), h, host.Script{What: "read load balancer configurations",
		Text: readBalancers(goal.LayoutOf(s.file)), Secret: true})
	if err != nil {
		return r, err
	}
	var parts []lint.Part
	for _, name := range reply.Names() {
		if path, is := strings.CutPrefix(name, "file "); is {
			text, _ := reply.Part(name)
			parts = append(parts, lint.Part{Name: on + ":" + path, Text: text})
		}
	}
	for _, c := range lint.Assemble(parts, nil) {
		files, err := c.Lint(knownOf(s.file))
		switch {
		case err != nil && c.Kind != "": // a known kind that cannot be parsed
			return r, err
		case err == nil && (files[0].Leads || c.Kind == "keepalived"):
			r.Files = append(r.Files, addOwnCheck(on, reply, c.Kind, files)...)
		}
	}
	if len(r.Files) == 0 {
		return r, fmt.Errorf("%s: found no nginx, HAProxy or keepalived configuration that routes to an API server; "+
			"if it is stored elsewhere, copy it to this machine and check the copy", on)
	}
	return r, nil
}

// addOwnCheck adds the result of the load balancer's own configuration check on a host.
func addOwnCheck(on string, reply host.Reply, kind string, files []lint.File) []lint.File {
	if !slices.Contains(reply.Names(), "asked "+kind) {
		return lint.Merge(files, kind+"'s own check was skipped on this host", nil)
	}
	version, rest, _ := strings.Cut(reply.Text("asked "+kind), "\n")
	output, passed := strings.CutSuffix(strings.TrimSpace(rest), "exit 0")
	summary, remarks := lint.Heard(kind, lint.Answer{Version: version, Output: output, Failed: !passed},
		func(file string, line int) (string, int) { return on + ":" + file, line })
	return lint.Merge(files, summary, remarks)
}
