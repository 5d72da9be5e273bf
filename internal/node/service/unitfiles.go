package service

import (
	_ "embed"
	"path"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
)

// UnitFiles defines the shell function unit_files, which prints the files of adopted units. It needs host.Frames.Shell.
//
//go:embed unitfiles.sh
var UnitFiles string

// FailingUnits defines the shell function failing_units.
//
//go:embed failing.sh
var FailingUnits string

// Written is an existing unit on a host, with its files.
type Written struct {
	Active, Enabled string // ActiveState and UnitFileState
	Files           []edit.File
	Env             []edit.File // its environment files
}

// ReadWritten parses the output of unit_files for one unit. file returns the text of a file, and whether it exists.
func ReadWritten(output string, file func(path string) (string, bool)) (w Written) {
	for l := range strings.Lines(output) {
		key, value, _ := strings.Cut(strings.TrimSpace(l), "=")
		switch key {
		case "ActiveState":
			w.Active = value
		case "UnitFileState":
			w.Enabled = value
		case "FragmentPath", "DropInPaths", "EnvironmentFiles", "EnvironmentFile": // older versions of systemd print the singular
			for _, p := range strings.Fields(value) {
				text, exists := file(p)
				if !path.IsAbs(p) || !exists {
					continue
				}
				if f := (edit.File{Path: p, Text: text}); strings.HasPrefix(key, "EnvironmentFile") {
					w.Env = append(w.Env, f)
				} else {
					w.Files = append(w.Files, f)
				}
			}
		}
	}
	return w
}

// environmentFlags maps binaries that take flags from their environment to the prefix of those variables.
var environmentFlags = map[string]string{"etcd": "ETCD_"}

// Unit parses the files, as the unit of the named binary.
func (w Written) Unit(binary string) (edit.Unit, error) {
	return edit.ReadUnitEnv(environmentFlags[binary], w.Files, w.Env...)
}
