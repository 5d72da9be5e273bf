package cli

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Every command's help has an example, and -o has the same meaning everywhere.
func TestHelp(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Name() == "completion" || c.Name() == "help" {
			return
		}
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s: the help has no example of it", c.CommandPath())
		}
		if regexp.MustCompile(`(?i)^` + c.Name() + ` \w+s `).MatchString(c.Long) {
			t.Errorf("%s: begin its help in the imperative", c.CommandPath())
		}
		if f := c.Flags().ShorthandLookup("o"); f != nil && f.Value.Type() != "form" {
			t.Errorf("%s: -o is --%s", c.CommandPath(), f.Name)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(Command())
}

// pflag treats a word in backquotes as the name of the flag's value.
func TestFlagsHaveNoBackQuotes(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if strings.Contains(f.Usage, "`") {
				t.Errorf("%s --%s: %s", c.CommandPath(), f.Name, f.Usage)
			}
		})
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(Command())
}

// Commands that users know from other tools get a pointer to quorate's equivalent.
func TestGuessesAreAnswered(t *testing.T) {
	for typed, want := range map[string]string{
		"upgrade --to v1.37.0":                   "spec.kubernetes.version",
		"create cluster --name x":                "quorate apply",
		"install":                                "quorate init",
		"up -d":                                  "quorate apply",
		"delete cluster":                         "quorate reset",
		"destroy":                                "quorate reset",
		"scale --replicas 5":                     "add or remove hosts in the cluster file",
		"add-node 10.0.0.9":                      "add or remove hosts in the cluster file",
		"get nodes -A":                           "quorate status",
		"nodes":                                  "quorate status",
		"backup create":                          "quorate etcd snapshot save",
		"restore x.db":                           "quorate etcd restore",
		"members":                                "did you mean quorate etcd members?",
		"recover":                                "did you mean quorate etcd recover?",
		"Status":                                 "did you mean status?",
		"version --short":                        "`quorate version` prints a single line",
		"apply prod.yaml":                        "quorate apply -f prod.yaml",
		"init --control-plane 10.0.0.1 10.0.0.2": "with commas and no spaces",
		"plan --nonsense":                        "unknown flag: --nonsense",
		"delete node cp2":                        "remove the host from the cluster file",
		"get pods -A":                            "use kubectl for that",
		"certs check-expiration":                 "`quorate status` shows when",
		"join 10.0.0.1:6443 --token x":           "add or remove hosts in the cluster file",
		"kubeconfig get":                         "quorate kubeconfig --merge",
		"plan destroy":                           "quorate reset",
		"etcd restore":                           "quorate etcd restore SNAPSHOT",
		"apply --auto-approve":                   "use --yes",
	} {
		var out, errOut bytes.Buffer
		if code := Main(strings.Fields(typed), nil, &out, &errOut); code != exitUsage || !strings.Contains(errOut.String(), want) {
			t.Errorf("quorate %s: %d %s%s; want %s", typed, code, out.String(), errOut.String(), want)
		}
	}
}

// Every suggestion names only commands and flags that exist, and none is for a command that exists.
func TestAnswersAreCommands(t *testing.T) {
	named := regexp.MustCompile("`quorate ([^`]+)`")
	for typed, answer := range elsewhere {
		for _, m := range named.FindAllStringSubmatch(answer, -1) {
			words := strings.Fields(m[1])
			cmd, rest, err := Command().Find(words)
			if err != nil || cmd.CommandPath() == "quorate" {
				t.Errorf("%s: there is no quorate %s: %v", typed, m[1], err)
				continue
			}
			for _, w := range rest {
				if flag, is := strings.CutPrefix(w, "--"); is && cmd.Flags().Lookup(flag) == nil || !is && strings.ToUpper(w) != w {
					t.Errorf("%s: quorate %s has no %s", typed, m[1], w)
				}
			}
		}
		if cmd, rest, err := Command().Find(strings.Fields(typed)); err == nil && len(rest) == 0 && cmd.Name() != "lab" {
			t.Errorf("quorate %s is a command, and is answered with %q", typed, answer)
		}
	}
}
