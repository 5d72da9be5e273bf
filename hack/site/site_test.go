package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/internal/cli"
)

func TestSources(t *testing.T) {
	s := site{}
	if _, err := s.addManual(os.DirFS("../..")); err != nil {
		t.Error(err)
	}
	s.addCommands(cli.Command())
	for page, want := range map[string]string{
		"/install.md":                        "](/project/DEVELOPERS.md#releases)",
		"/project/SECURITY.md":               "](/security.md)",
		"/cli/quorate-etcd-snapshot-save.md": "| `--with-keys` | ",
		"/cli/quorate-history.md":            "| `--last int` | how many changes to show (default 50) |",
	} {
		if !strings.Contains(s[page], want) {
			t.Errorf("%s lacks %s", page, want)
		}
	}
	if s["/cli/quorate-keep-record.md"] != "" || strings.Contains(s["/cli/quorate-backup-restore.md"], "`--keys ") {
		t.Error("a hidden command or flag is shown")
	}
}

func TestTopic(t *testing.T) {
	const help = "Look first:\n    quorate status\n\nNo quorum\n  Use *one* host.\n    quorate a_b\n    quorate c\n  Then:\n    quorate d"
	const want = "Look first:\n```sh\nquorate status\n```\n\n## No quorum\nUse \\*one\\* host.\n```sh\nquorate a_b\nquorate c\n```\n" +
		"Then:\n```sh\nquorate d\n```\n\n"
	if got := topic(help); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestMissingAndUnlistedPages(t *testing.T) {
	for index, want := range map[string]string{"[A](1.md) [B](2.md)": "docs/2.md", "": "docs/1.md is in no section"} {
		_, err := site{}.addManual(fstest.MapFS{"docs/index.md": {Data: []byte("\n## All\n" + index)}, "docs/1.md": {Data: []byte("# A")}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", index, err)
		}
	}
}
