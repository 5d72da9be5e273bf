package host

import (
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// countSSH makes ssh record its runs, and returns a function that counts them.
func countSSH(t *testing.T) func() int {
	t.Helper()
	binary, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	testenv.WriteFile(t, dir+"/ssh", "#!/bin/sh\necho >>"+dir+"/runs\nexec "+binary+` "$@"`, 0o700)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return func() int {
		runs, _ := os.ReadFile(dir + "/runs") // the first run creates it
		return len(runs)
	}
}

// Each host gets what it would get from its own run of ssh, whichever host comes first.
func TestSharedLookups(t *testing.T) {
	addresses := strings.Fields("192.0.2.1 192.0.2.2 192.0.2.13 198.51.100.1 2001:db8::1 w1 w2 db1 W3")
	all := len(addresses)
	for name, c := range map[string]struct {
		config, included string
		runs             int
	}{
		"nothing":             {runs: 2}, // W3 is not in lower case
		"the same for all":    {config: "Host *\nPort 2222\nControlPath ~/%C\n# 100%\nMatch final all\nUser ops\n", runs: 2},
		"patterns":            {config: "Host 192.0.2.? !*.2\nPort 1\nhost=\"w*\"\nUser ops\n", runs: 5},
		"a pattern in a file": {config: "Host w*\nInclude %s/more\n", included: "Host *2\nPort 2\n", runs: 5},
		"a HostName":          {config: "Host w?\nHostName w1\n", runs: 4},
		"a jump to itself":    {config: "Host *\nProxyJump w2\n", runs: all + 1},
		"Match host":          {config: "Match host *1\nPort 1\n", runs: all},
		"Match exec":          {config: "Include %s/more\n", included: "Match exec \"test %h = w2\"\nPort 2\n", runs: all},
		"a token":             {config: "Host w*\nHostName %h.example\nHost *\nUserKnownHostsFile /known/%C\n", runs: all},
		"an error":            {config: "Hsot w1\n", runs: all + 1},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.WriteFile(t, home(t, c.config)+"/more", c.included, 0o600)
			want := map[string]Config{}
			for _, a := range addresses {
				want[a] = configured(t.Context(), Config{Address: a})
			}
			runs, lookups := countSSH(t), &Lookups{}
			Each(addresses, func(_ int, a string) {
				got := configured(t.Context(), Config{Address: a, Lookups: lookups})
				if got.Lookups = nil; !reflect.DeepEqual(got, want[a]) {
					t.Errorf("%s gets\n%+v, want\n%+v", a, got, want[a])
				}
			})
			if runs() > c.runs {
				t.Errorf("ssh ran %d times, want %d", runs(), c.runs)
			}
		})
	}
}
