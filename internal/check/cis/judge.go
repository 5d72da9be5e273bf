package cis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// judge evaluates a check on an inspected host. It returns the result and the evidence.
type judge func(*seen) (Result, string)

// paths returns the files in a layout that a check applies to.
type paths func(layout.Layout) []string

func defined(c model.Component) paths {
	return func(at layout.Layout) []string { return definitions(at, c) }
}

// under selects the files below dirs whose names end with suffix. An empty suffix also selects directories.
func under(dirs paths, suffix string) func(*seen) []file {
	return func(s *seen) (out []file) {
		for _, f := range s.files {
			for _, d := range dirs(s.at) {
				if strings.HasPrefix(f.path, d+"/") && strings.HasSuffix(f.path, suffix) && (suffix == "" || !strings.HasSuffix(f.path, "/")) {
					out = append(out, f)
				}
			}
		}
		return out
	}
}

// exactly selects the files that exist at the given paths.
func exactly(of paths) func(*seen) []file {
	return func(s *seen) []file {
		return lists.Where(s.files, func(f file) bool { return slices.Contains(of(s.at), f.path) })
	}
}

// plainFiles excludes directories from a selection.
func plainFiles(of func(*seen) []file) func(*seen) []file {
	return func(s *seen) []file {
		return slices.DeleteFunc(of(s), func(f file) bool { return strings.HasSuffix(f.path, "/") })
	}
}

// closed requires that the files have no permission bits beyond those in most.
func closed(most uint32, of func(*seen) []file) judge {
	return everyFile(of, func(f file) (bool, string) { return f.mode&^most == 0, fmt.Sprintf("%o", f.mode) })
}

// ownedBy requires that the files belong to owner, given as user:group.
func ownedBy(owner string, of func(*seen) []file) judge {
	return everyFile(of, func(f file) (bool, string) { return f.owner == owner, f.owner })
}

func everyFile(of func(*seen) []file, good func(file) (bool, string)) judge {
	return func(s *seen) (Result, string) {
		var bad, well []string
		for _, f := range of(s) {
			ok, what := good(f)
			if !ok {
				bad = append(bad, f.path+" "+what)
			} else if line := f.path + " " + what; len(well) == 0 {
				well = append(well, line)
			}
		}
		switch n := len(bad); {
		case n > 3:
			return Fail, fmt.Sprintf("%s and %d more", strings.Join(bad[:3], ", "), n-3)
		case n > 0:
			return Fail, strings.Join(bad, ", ")
		case len(well) == 0:
			return NotApplicable, "no such file"
		}
		return Pass, well[0]
	}
}

// flag checks a command-line flag by passing its value, and whether it is set, to good.
func flag(c model.Component, name string, good func(value string, set bool) bool) judge {
	return func(s *seen) (Result, string) {
		args, runs := s.args[c]
		if !runs {
			return Fail, c.String() + " is not running"
		}
		value, set := args[name]
		return verdict(good(value, set)), shown("--"+name, value, set)
	}
}

// setting checks a flag or, if that is not set, the corresponding field in the configuration file.
func setting(c model.Component, name, field string, good func(value string, set bool) bool) judge {
	return func(s *seen) (Result, string) {
		args, runs := s.args[c]
		if _, set := args[name]; set || !runs {
			return flag(c, name, good)(s)
		}
		value, set := fieldOf(s.configs[c], strings.Split(field, "."))
		return verdict(good(value, set)), shown(field, value, set)
	}
}

// fieldOf returns a configuration field as text, with list elements joined by commas.
func fieldOf(config map[string]any, path []string) (string, bool) {
	v, ok := config[path[0]]
	if !ok || v == nil {
		return "", false
	}
	switch v := v.(type) {
	case map[string]any:
		if len(path) > 1 {
			return fieldOf(v, path[1:])
		}
		return "", true
	case []any:
		return strings.Join(lists.Map(v, func(e any) string { return fmt.Sprint(e) }), ","), true
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), true
	}
	return fmt.Sprint(v), true
}

func verdict(good bool) Result {
	if good {
		return Pass
	}
	return Fail
}

func shown(name, value string, set bool) string {
	if !set {
		return name + " is not set"
	}
	return name + "=" + value
}

// These functions are predicates on the value of a flag or field.

func given(value string, set bool) bool { return set && value != "" }
func absent(_ string, set bool) bool    { return !set }

func equals(want ...string) func(string, bool) bool {
	return func(v string, set bool) bool { return set && slices.Contains(want, v) }
}

func equalsOrUnset(want ...string) func(string, bool) bool {
	return func(v string, set bool) bool { return !set || slices.Contains(want, v) }
}

func names(word string) func(string, bool) bool {
	return func(v string, set bool) bool { return set && slices.Contains(strings.Split(v, ","), word) }
}

// doesNotList requires that a comma-separated value lacks word. An unset value passes.
func doesNotList(word string) func(string, bool) bool {
	return func(v string, _ bool) bool { return !slices.Contains(strings.Split(v, ","), word) }
}

func atLeast(n int) func(string, bool) bool {
	return func(v string, set bool) bool {
		got, err := strconv.Atoi(v)
		return set && err == nil && got >= n
	}
}

func atLeastOrUnset(n int) func(string, bool) bool {
	return func(v string, set bool) bool { return !set || atLeast(n)(v, set) }
}

func notZero(v string, set bool) bool { return !set || strings.Trim(v, "0hms") != "" }

func startsWithOrUnset(prefix string) func(string, bool) bool {
	return func(v string, set bool) bool { return !set || strings.HasPrefix(v, prefix) }
}

func onlyOf(allowed string) func(string, bool) bool {
	return func(v string, set bool) bool {
		return given(v, set) && len(lists.Without(strings.Split(v, ","), strings.Fields(allowed))) == 0
	}
}

// all requires every judge to pass. The evidence comes from the first one that does not, or else from the last.
func all(judges ...judge) judge {
	return func(s *seen) (result Result, what string) {
		for _, j := range judges {
			if result, what = j(s); result != Pass {
				return result, what
			}
		}
		return result, what
	}
}

// person returns a judge that always requests manual review.
func person(what string) judge { return func(*seen) (Result, string) { return Review, what } }
