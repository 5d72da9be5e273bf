package internal_test

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// asksBySelf matches an invocation of curl. Without options, the name occurs only in checks that curl is installed.
var asksBySelf = regexp.MustCompile(`\bcurl +-`)

// quorate uses curl only to query the local host or another host of the cluster. A proxy from /etc/environment, which sshd passes to
// every command, or from systemd's DefaultEnvironment reaches neither, so a healthy cluster would appear to be down.
func TestNoQuestionGoesThroughAProxy(t *testing.T) {
	seen := 0
	err := filepath.WalkDir(".", func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		var texts map[string]string
		switch {
		case strings.HasSuffix(p, ".sh"):
			texts, err = scriptLines(p)
		case strings.HasSuffix(p, ".go") && !strings.HasSuffix(p, "_test.go"):
			texts, err = stringLiterals(p)
		}
		for where, text := range texts {
			n := len(asksBySelf.FindAllString(text, -1))
			seen += n
			if n > strings.Count(text, "--noproxy ") && !strings.Contains(text, "curl -q -K -") { // with -K -, the options are on stdin
				t.Errorf("%s:%s: curl without --noproxy asks a proxy of the host's environment", p, where)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if seen < 8 {
		t.Errorf("only %d uses of curl were found: the search does not find the source", seen)
	}
}
