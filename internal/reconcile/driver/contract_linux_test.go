package driver_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// Every driver touches only the files and units of its components, and backs up the files. The same request gets to the same result when it
// is repeated, also after a kill at any call. Resuming from a new observation is left to the scenarios on lab hosts.
func TestContract(t *testing.T) {
	for name, changes := range changes {
		for _, c := range changes {
			t.Run(name+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				w := c.setUp(t, newRecording())
				before, sibling := w.host.state(), w.sibling.state()
				if err := w.step(c.first).Do(t.Context(), w.env); (err != nil) != (c.refused != "") {
					t.Fatalf("got the error %v, want %q", err, c.refused)
				}
				after, calls := w.host.state(), w.host.calls
				c.checkTouched(t, changed(before, after))
				checkBackups(t, w.host, before, after)
				if paths := changed(sibling, w.sibling.state()); len(paths) > 0 {
					t.Errorf("it changed %q on another host", paths)
				}
				if c.refused != "" {
					return
				}
				c.checkRerun(t, w, after)
				sampled := testenv.Sample(t, 4)
				for n := 1; n < calls; n++ {
					if !sampled(n) {
						continue
					}
					t.Run(fmt.Sprint("killed after call ", n), func(t *testing.T) {
						w := c.setUp(t, newRecording())
						w.host.dieAfter = n
						if err := w.step(c.first).Do(t.Context(), w.env); err == nil {
							t.Fatal("it reports success")
						}
						w.host.dieAfter = 0
						c.checkRerun(t, w, after)
					})
				}
			})
		}
	}
}

// checkTouched requires that each word of c.touches is part of a changed path, and that no other path has changed.
func (c change) checkTouched(t *testing.T, paths []string) {
	t.Helper()
	others := lists.Where(paths, func(p string) bool { return !strings.HasPrefix(p, "/run/loaded/") })
	for word := range strings.FieldsSeq(c.touches) {
		has := func(p string) bool { return strings.Contains(p, word) && bystanders[p] == "" }
		if others = slices.DeleteFunc(others, has); !slices.ContainsFunc(paths, has) {
			t.Errorf("it changed nothing with %q in its path, only %q", word, paths)
		}
	}
	if len(others) > 0 {
		t.Errorf("it also changed %q", others)
	}
}

// checkBackups exempts links, and the manifests of stopped pods, which are links to backups on a real host.
func checkBackups(t *testing.T, s *sandbox, before, after map[string]string) {
	t.Helper()
	for _, path := range changed(before, after) {
		regular := strings.HasPrefix(before[path], "-") && !strings.HasPrefix(path, "/run/") && !strings.HasPrefix(path, stoppedPods)
		if regular && !s.hasBackup(path, before[path]) {
			t.Errorf("%s was not backed up", path)
		}
	}
}

func (c change) checkRerun(t *testing.T, w *cluster, want map[string]string) {
	t.Helper()
	testenv.Check(t, w.step(c.first).Do(t.Context(), w.env))
	got := w.host.state()
	for _, path := range changed(want, got) {
		t.Errorf("after the second run, %s is\n%s\nwant\n%s", path, got[path], want[path])
	}
}

func changed(before, after map[string]string) []string {
	all := maps.Clone(before)
	maps.Copy(all, after)
	return lists.Where(slices.Sorted(maps.Keys(all)), func(path string) bool { return before[path] != after[path] })
}

func TestEveryMethodHasChanges(t *testing.T) {
	var tested []goal.Method
	for _, changes := range changes {
		c := changes[0]
		tested = append(tested, c.setUp(t, newRecording()).env.Goal.Hosts[c.on].Methods[c.first])
	}
	for method := goal.NoMethod + 1; method < goal.NumMethods; method++ {
		if !slices.Contains(tested, method) {
			t.Errorf("the method %d has no list of changes", method)
		}
	}
}

// Even a step that ignored its precondition could not change an unmanaged etcd.
func TestUnmanagedEtcdHasNoDriver(t *testing.T) {
	w := change{spec: unmanagedEtcd, on: "etcd1", differ: stopped(member)}.setUp(t, newRecording())
	err := w.step(member).Do(t.Context(), w.env)
	if err == nil || !strings.Contains(err.Error(), "does not manage etcd") || w.host.calls > 0 {
		t.Errorf("got the error %v after %d calls, want a refusal before the first", err, w.host.calls)
	}
}
