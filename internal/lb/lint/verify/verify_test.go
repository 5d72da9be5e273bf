package verify

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/util/testenv"
)

// The real binaries report their diagnostics with line numbers, and leave no files behind.
func TestAsk(t *testing.T) {
	left := filepath.Join(t.TempDir(), "left")
	for name, c := range map[string]struct{ program, text, asked, finds string }{
		"haproxy": {"haproxy", "global\n maxconn 10\ndefaults\n mode tcp\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n" +
			"listen a\n bind 127.0.0.1:18443\n server a 127.0.0.1:1\n", "accepts the configuration", ""},
		"haproxy, wrong": {"haproxy", "global\n maxconn 10\nlisten a\n mod tcp\n", "rejects the configuration", "own:4"},
		"lua":            {"haproxy", "global\n lua-load /x.lua\n", "was skipped: it would run the code in lua-load", ""},
		"a part":         {"haproxy", "backend a\n server a 127.0.0.1:1\n", "was skipped: this is a partial", ""},
		"nginx": {"nginx", "pid " + left + ";\nerror_log " + left + ";\nevents {}\n" +
			"stream { access_log off; server { listen 127.0.0.1:18443; proxy_pass 127.0.0.1:1; } }\n",
			"accepts the configuration", ""},
		"nginx, wrong": {"nginx", "events {}\nstream {\n nonsense 1;\n}\n", "rejects the configuration", "own:3"},
		"a module":     {"nginx", "load_module " + left + ";\nevents {}\n", "was skipped", ""},
		"keepalived":   {"keepalived", "vrrp_instance a {\n nonsense 1\n}\n", "accepts the configuration", "own:2"},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Binary(t, c.program)
			asked, found := Run(t.Context(), lint.Assemble([]lint.Part{{Name: "own", Text: []byte(c.text)}}, nil)[0])
			if !strings.Contains(asked, c.asked) {
				t.Errorf("%s\n%+v", asked, found)
			}
			if at := len(found) > 0 && found[0].File+":"+string(rune('0'+found[0].Line)) == c.finds; !at && c.finds != "" {
				t.Errorf("%+v", found)
			}
			if _, err := os.Stat(left); err == nil {
				t.Error("it left a file")
			}
		})
	}
	t.Setenv("PATH", t.TempDir())
	if asked, _ := Run(t.Context(), lint.Config{Kind: "nothing", Given: []string{"x"}}); !strings.Contains(asked, "is not installed here") {
		t.Error(asked)
	}
}
