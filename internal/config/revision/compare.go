package revision

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

// Comparison tells what a file would revert. Deleting a line from a current file gives the same text as an older copy has, so reverting
// something is not evidence by itself.
type Comparison struct {
	Reverts  []string // a sentence for each revision, newest first
	Evidence string   // why the file seems to be an older copy; "" if nothing shows that
}

const proxyMode = "spec.network.proxyMode"

type comparer struct {
	stored, file settings
	from         Source
	revisions    []revision
}

// Compare compares a file, in the form in which it would be stored, with the stored one.
func (s Stored) Compare(file []byte, from Source) Comparison {
	if len(s.File) == 0 || string(s.File) == string(file) {
		return Comparison{}
	}
	c := comparer{settingsOf(s.File), settingsOf(file), from, s.revisions()}
	if c.revisions == nil {
		c.revisions = []revision{{Source: Source{Read: s.Written}}}
	}
	if c.revisions[len(c.revisions)-1].Digest == from.Digest && from.Digest != "" { // its upgrade is under way
		return Comparison{}
	}
	if c.file[proxyMode] == "" && len(c.file.adopted()) > 0 { // such a file keeps any mode, and earlier releases stored it with the default
		delete(c.stored, proxyMode)
		for _, r := range c.revisions {
			delete(r.Before, proxyMode)
		}
	}
	if keys := c.changedSinceModified(); len(keys) > 0 {
		return Comparison{c.describe(keys), "it was last modified before that, on " + timestamp(from.Modified)}
	}

	reverted := c.neverIncluded()
	result := Comparison{Reverts: c.describe(slices.Concat(reverted, c.removedHostsOfOthers()))}
	if own := c.ownEdits(reverted); len(reverted) > 0 && len(own) > 0 {
		result.Evidence = "it lacks those changes, which came from another copy, and has edits of its own (" + c.edits(own) + ")"
	}
	return result
}

// ownEdits returns the differences that are not among the reverted settings.
func (c comparer) ownEdits(reverted []string) []string {
	own := lists.Without(c.stored.differences(c.file), reverted)
	if !c.appliedBefore() { // a fresh checkout may delete any number of hosts
		own = slices.DeleteFunc(own, c.file.lacksHostOf)
	}
	return own
}

// removedHostsOfOthers returns the keys of the hosts that another copy added, and that the file lacks.
func (c comparer) removedHostsOfOthers() []string {
	adopted := c.stored.adopted()
	return lists.Where(c.stored.differences(c.file), func(key string) bool {
		name, i := hostOf(key), c.lastChange(key)
		removesHost := key == "spec.hosts["+name+"]" && c.file[key] == ""
		if !removesHost || i < 0 {
			return false
		}

		r := c.revisions[i]
		original := r.Before == nil && (len(adopted) == 0 || slices.Contains(adopted, name))
		return c.otherCopy(r) && !original
	})
}

func isVersion(key string) bool {
	return key == "spec.kubernetes.version" || key == "spec.upgrade.emulate" || strings.HasPrefix(key, "spec.artifacts.versions.")
}

// changedSinceModified returns the differences that were applied after the file was last modified.
func (c comparer) changedSinceModified() []string {
	if c.from.Modified.Year() < 2001 { // reproducible builds give all files a fixed, early date
		return nil
	}
	adopted := c.stored.adopted()
	return lists.Where(c.stored.differences(c.file), func(key string) bool {
		i := c.lastChange(key)
		if i < 0 {
			return false
		}
		r := c.revisions[i]
		if r.Before == nil && c.stored[key] == "" && !slices.Contains(adopted, hostOf(key)) { // nothing shows that it was ever set
			return false
		}
		putBack := c.sameFile(r) && r.User == c.from.User && !c.file.lacksHostOf(key)
		mayResume := r.Digest == "" && isVersion(key)
		return c.from.Modified.Before(r.Read) && !putBack && !mayResume
	})
}

// lastChange returns the index of the revision that gave a setting its stored value, or -1.
func (c comparer) lastChange(key string) int {
	for i, r := range slices.Backward(c.revisions) {
		if _, changed := r.Before[key]; changed || r.Before == nil {
			return i
		}
	}
	return -1
}

func (c comparer) sameFile(r revision) bool {
	return r.Path == c.from.Path && r.Machine == c.from.Machine
}

func (c comparer) appliedBefore() bool { return slices.ContainsFunc(c.revisions, c.sameFile) }

// otherCopy reports whether a revision is known to come from another copy of the file.
func (c comparer) otherCopy(r revision) bool {
	samePipeline := r.Path == c.from.Path && r.User == c.from.User && !c.appliedBefore() // each job has a new machine
	return r.Digest != "" && !c.sameFile(r) && !samePipeline
}

// neverIncluded looks for an earlier state that the file may be a copy of: only other copies were applied since, and the file has none of
// their changes. It returns the settings that would return to that state.
func (c comparer) neverIncluded() (reverted []string) {
	state := maps.Clone(c.stored)
	for _, r := range slices.Backward(c.revisions) {
		if !c.otherCopy(r) {
			break
		}
		if maps.Copy(state, r.Before); r.Before == nil {
			c.undoFirstChange(state)
		}
		since := state.differences(c.stored)
		if !slices.ContainsFunc(since, func(key string) bool { return c.file[key] == c.stored[key] }) {
			reverted = append(reverted, lists.Where(since, func(key string) bool { return c.file[key] == state[key] })...)
		}
	}
	return lists.Set(reverted)
}

// undoFirstChange estimates the file that adopt wrote, which is never stored. It had only the adopted hosts, and may have lacked any other
// setting that this file lacks.
func (c comparer) undoFirstChange(state settings) {
	adopted := state.adopted()
	maps.DeleteFunc(state, func(key, _ string) bool {
		if len(adopted) == 0 || strings.HasPrefix(key, "spec.adopted.") {
			return false
		}
		if name := hostOf(key); name != "" {
			return !slices.Contains(adopted, name)
		}
		return c.file[key] == ""
	})
}

// describe groups differences by the revision that they revert.
func (c comparer) describe(keys []string) (sentences []string) {
	for i, r := range slices.Backward(c.revisions) {
		what := "was applied"
		if r.User != "" {
			what = fmt.Sprintf("%s@%s applied from %s", r.User, r.Machine, r.Path)
		}
		if its := lists.Where(keys, func(key string) bool { return c.lastChange(key) == i }); len(its) > 0 {
			sentences = append(sentences, fmt.Sprintf("this file would revert what %s on %s: it %s", what, timestamp(r.Read), c.edits(its)))
		}
	}
	return sentences
}

// edits says what the file does to settings, starting with whole hosts.
func (c comparer) edits(keys []string) string {
	var hosts, others []string
	for _, key := range keys {
		switch {
		case c.file.lacksHostOf(key):
			hosts = lists.Add(hosts, "removes the host "+hostOf(key))
		case c.stored.lacksHostOf(key):
			hosts = lists.Add(hosts, "adds the host "+hostOf(key))
		case c.file[key] == "":
			others = append(others, "removes "+key)
		case c.stored[key] == "":
			others = append(others, "adds "+key)
		default:
			others = append(others, "changes "+key)
		}
	}
	return lists.Abridge(append(hosts, others...), ", ", 10)
}

func timestamp(t time.Time) string { return t.UTC().Format("2006-01-02 at 15:04:05 UTC") }
