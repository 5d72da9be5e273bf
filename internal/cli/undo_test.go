package cli

import (
	"bytes"
	"strings"
	"testing"
)

// Mistakes on the command line are reported before any host is contacted.
func TestUndoUsage(t *testing.T) {
	for typed, want := range map[string]string{
		"undo shop":                                    "KIND/NAME",
		"undo deployment/web extra":                    "KIND/NAME",
		"undo secret/..":                               "KIND/NAME",
		"undo ns/shop --at yesterdayish":               "--at",
		"undo ns/shop --at latest":                     "undo finds the deletion itself",
		"undo ns/shop --snapshot a.db --from /backups": "cannot be combined",
		"undo ns/shop --from /backups":                 "--identity is required",
		"history ns/shop --identity key.txt":           "--identity needs --from",
		"history ns/shop --last 0":                     "at least 1",
	} {
		var out, errOut bytes.Buffer
		if code := Main(strings.Fields(typed), nil, &out, &errOut); code != exitUsage || !strings.Contains(errOut.String(), want) {
			t.Errorf("quorate %s: exit %d: %s; want %s", typed, code, errOut.String(), want)
		}
	}
}
