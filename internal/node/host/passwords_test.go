package host

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/testenv"
)

// connectAll logs in to six hosts at once, twice, and returns how many of those logins have worked.
func connectAll(t *testing.T, c Config) int {
	c.Passwords = &Passwords{}
	var worked atomic.Int32
	for range 2 {
		Each(make([]struct{}, 6), func(i int, _ struct{}) {
			own := c
			own.Name = fmt.Sprint("w", i)
			if h, err := Connect(t.Context(), own); err == nil {
				worked.Add(1)
				testenv.Check(t, h.Close())
			}
		})
	}
	return int(worked.Load())
}

func TestWrongSSHPasswordIsTriedOnce(t *testing.T) {
	var tries atomic.Int32
	port := authServer(t, &ssh.ServerConfig{PasswordCallback: func(_ ssh.ConnMetadata, got []byte) (*ssh.Permissions, error) {
		tries.Add(1)
		return nil, same(string(got), "right")
	}})
	c := Config{Address: "127.0.0.1", Port: port, User: "u", test: testConfig{noSudo: true}}
	trust(t, &c)
	home(t, "")

	c.PasswordFile = testenv.WriteFile(t, t.TempDir()+"/password", "wrong\n", 0o600)
	if n := connectAll(t, c); n != 0 || tries.Load() != 1 {
		t.Errorf("%d logins after %d tries", n, tries.Load())
	}

	testenv.WriteFile(t, c.PasswordFile, "right\n", 0o600)
	if n := connectAll(t, c); n != 12 {
		t.Errorf("%d logins with the right password", n)
	}
}

// countingSudo wants the password "right", and logs a line for each wrong one.
const countingSudo = `#!/bin/sh
[ "$1" != -n ] || { echo "sudo: a password is required" >&2; exit 1; }
read -r password
[ "$password" = right ] || { echo >>"$0.log"; echo "sudo: 1 incorrect password attempt" >&2; exit 1; }
while [ "$1" != -- ]; do shift; done; shift; exec "$@"
`

func TestWrongSudoPasswordIsTriedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		file                   string
		typed                  []string
		logins, prompts, wrong int
	}{
		"a stale file":         {file: "stale", wrong: 1},
		"a good file":          {file: "right", logins: 12},
		"typed":                {typed: []string{"right"}, logins: 12, prompts: 1},
		"mistyped once":        {typed: []string{"rihgt", "right"}, logins: 12, prompts: 2, wrong: 1},
		"mistyped three times": {typed: []string{"a", "b", "c", "right"}, prompts: 3, wrong: 3},
		"interrupted":          {typed: []string{}, prompts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			testenv.WriteFile(t, bin+"/sudo", countingSudo, 0o755)
			s := startSSHD(t, "SetEnv SHLVL=1 PATH="+bin+":/usr/bin:/bin")
			config := s.config(t)
			config.test.noSudo = false
			config.test.useSudo = true
			if c.file != "" {
				config.SudoPasswordFile = s.write(t, "password", c.file+"\n")
			}
			prompts := 0
			config.AskPassword = func(string) (string, error) {
				if prompts++; prompts > len(c.typed) {
					return "", errors.New("interrupted")
				}
				return c.typed[prompts-1], nil
			}

			logins := connectAll(t, config)

			log, _ := os.ReadFile(bin + "/sudo.log") // the first wrong password creates it
			if wrong := strings.Count(string(log), "\n"); logins != c.logins || prompts != c.prompts || wrong != c.wrong {
				t.Errorf("%d logins after %d prompts and %d wrong passwords", logins, prompts, wrong)
			}
		})
	}
}
