package revision

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// file returns the file of an adopted cluster of cp1. Each word adds a worker (w…), the version (v…) or a SAN.
func file(words string) []byte {
	hosts, version, sans := "", "v1", ""
	for w := range strings.FieldsSeq(words) {
		switch w[0] {
		case 'w':
			hosts += ", {name: " + w + ", roles: [worker]}"
		case 'v':
			version = w
		default:
			sans += ", " + w
		}
	}
	return fmt.Appendf(nil, "spec: {adopted: {hosts: [cp1, w1]}, hosts: [{name: cp1}%s], kubernetes: {version: %s}, certSANs: [api%s]}",
		hosts, version, sans)
}

func hour(n int) time.Time { return time.Date(2026, 3, 1, n, 0, 0, 0, time.UTC) }

// parse reads "USER[@MACHINE]: WORDS".
func parse(text string, at time.Time) ([]byte, Source) {
	who, words, _ := strings.Cut(text, ":")
	user, machine, _ := strings.Cut(who, "@")
	return file(words), Source{user, "pc" + machine, "/" + user, Digest(file(words)), at, at, ""}
}

// applied stores the files at 01:00, 02:00 and so on.
func applied(files ...string) (s Stored) {
	for i, one := range files {
		text, from := parse(one, hour(i+1))
		s = Stored{text, s.Record(text, from), from.Read}
	}
	return s
}

func TestCompare(t *testing.T) {
	for name, c := range map[string]struct {
		history, file string
		modified      int
		older         string // a part of what it reverts; "" if there must be no evidence
	}{
		"untouched copy":             {"ann:;bob: w2", "ann:", 1, "bob@pc applied from /bob on 2026-03-01 at 02:00:00 UTC"},
		"untouched since adopt":      {"ann: v2", "bob:", 0, "changes spec.kubernetes.version"},
		"edited copy":                {"ann:;ann: a;cy: a w2", "bob: b", 9, "/ann on 2026-03-01 at 02:00:00 UTC: it removes spec.certSANs[a]"},
		"edited, first host":         {"ann: w1 w2", "bob: w1 b", 9, "removes the host w2"},
		"edited, first setting":      {"ann: a", "bob: b", 9, "removes spec.certSANs[a]"},
		"edited, host comes back":    {"ann: w1;ann:", "bob: w1 b", 9, "adds the host w1"},
		"edited, setting came, went": {"ann:;ann: a;ann: w2", "bob: b", 9, "removes the host w2"},
		"known copy deletes a host":  {"ann: w1;bob: w1 w2", "ann:", 9, "removes the host w2"},
		"same path on two machines":  {"root@1:;root@2: w2", "root@1: b", 9, "removes the host w2"},
		"backup without a host":      {"ann:;ann: w2", "ann:", 1, "removes the host w2"},
		"backup put back":            {"ann:;ann: v2", "ann:", 1, ""},
		"host replaced in place":     {"ann:;ann: w2", "ann: w3", 9, ""},
		"pulled, host deleted":       {"ann:;bob: w2", "ann:", 9, ""},
		"fresh checkout":             {"ann: w1 w2", "ci: w1", 9, ""},
		"fresh checkout, two hosts":  {"ann: w1 w2", "ci:", 9, ""},
		"pipeline replaces a host":   {"ci@1:;ci@2: w2", "ci@3: w3", 9, ""},
		"has a later change":         {"ann:;ann: w2;ann: w2 a", "bob: a b", 9, ""},
		"has a part of the change":   {"ann:;ann: w2 w3 w4", "bob: w4 b", 9, ""},
		"rollback":                   {"ann:;ann: v2", "bob: v1", 9, ""},
		"prepared in advance":        {"ann:;ann: a", "bob: a b", 1, ""},
		"prepared before the first":  {"ann:", "bob: w2", 0, ""},
		"fixed date":                 {"ann:;ann: w2", "ci:", -400000, ""},
	} {
		got := applied(strings.Split(c.history, ";")...).Compare(parse(c.file, hour(c.modified)))
		if (got.Evidence == "") != (c.older == "") || !strings.Contains(strings.Join(got.Reverts, "\n"), c.older) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestSharedEditDoesNotHideARemovedHost(t *testing.T) {
	for name, c := range map[string]struct{ history, file, want string }{
		"version corrected":     {"bob: w1;ann: w1 w2;ann: w1 w2 v2", "bob: w1 b v2", "noted"},
		"same host deleted":     {"bob: w1;ann: w1 w2 w3;ann: w2 w3 w4", "bob: w5", "noted"},
		"later change is lost":  {"bob:;ann: w2;ann: w2 v2;ann: w2 v2 a", "bob: v2", "refused"},
		"no edit of its own":    {"bob:;ann: w2;ann: w2 v2", "bob: v2", "noted"},
		"pulled, host replaced": {"bob:;ann: w2 w3", "bob: w3 w4", "noted"},
		"applied with the host": {"bob:;ann: w2;bob: w2 b", "bob: w3 b", "noted"},
		"never applied":         {"ann: w2;ann: w2 v2", "bob: b v2", "noted"},
		"its own host":          {"bob:;bob: w2;ann: w2 v2", "bob: b v2", ""},
		"adopted host":          {"ann: w1;ann: w1 v2", "bob: b v2", ""},
		"pipeline":              {"ci@1:;ci@2: w2", "ci@3: w3", ""},
	} {
		got := applied(strings.Split(c.history, ";")...).Compare(parse(c.file, hour(9)))

		refused := got.Evidence != ""
		noted := strings.Contains(strings.Join(got.Reverts, "\n"), "removes the host")
		if refused != (c.want == "refused") || noted != (c.want != "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUpgradeIsOneRevision(t *testing.T) {
	s := applied("ann:")
	_, from := parse("ann: v4", hour(2))
	for _, version := range []string{"v2", "v3"} {
		s = Stored{File: file(version), History: s.Record(file(version), from)}
	}
	if got := s.Compare(parse("bob: v4", hour(1))); got.Evidence != "" || len(s.revisions()) != 2 {
		t.Errorf("resuming: %q with %s", got, s.History)
	}
	if s.Compare(parse("bob: v1 b", hour(9))).Evidence == "" {
		t.Error("a copy from before the upgrade passes")
	}
}

func TestFileStoredByAnEarlierRelease(t *testing.T) {
	for _, history := range []string{"", "{", applied("ann: a").History} {
		s := Stored{file("w2"), history, hour(5)}
		if got := s.Compare(parse("bob:", hour(4))); got.Evidence == "" || !strings.Contains(got.Reverts[0], "was applied on 2026-03-01 at 05") {
			t.Errorf("an older file: %q", got)
		}
		if got := s.Compare(parse("bob: b", hour(6))).Evidence + s.Compare(parse("bob: w2 v3", hour(4))).Evidence; got != "" {
			t.Error(got)
		}
	}
}

func TestDirectoryOfACopyIsNoChange(t *testing.T) {
	const text = "spec: {patchesFolder: /ann/patches, network: {cni: /ann/cni.yaml}, loadBalancer: {vip: {passwordFile: /ann/vrrp}}}"
	s, bob := Stored{File: []byte(text), Written: hour(2)}, Source{User: "bob", Modified: hour(1)}
	for word, older := range map[string]bool{"ann": false, "cni.yaml": true} {
		if got := s.Compare([]byte(strings.ReplaceAll(text, word, "bob")), bob); (got.Evidence != "") != older {
			t.Errorf("with %s replaced: %q", word, got)
		}
	}
}

func TestHistoryIsLimited(t *testing.T) {
	if n := len(applied(strings.Split(strings.Repeat("ann: a;ann: b;", maxRevisions), ";")...).revisions()); n != maxRevisions {
		t.Errorf("%d revisions", n)
	}
}

func TestProxyModeThatAnEarlierReleaseStoredIsNotReverted(t *testing.T) {
	text, from := parse("ann: w1", hour(1))
	s := Stored{File: []byte(strings.Replace(string(text), "spec: {", "spec: {network: {proxyMode: nftables}, ", 1)), Written: hour(2)}
	if got := s.Compare(text, from); got.Evidence != "" || len(got.Reverts) > 0 {
		t.Errorf("%+v", got)
	}
}
