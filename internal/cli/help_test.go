package cli

import (
	"bytes"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/util/testenv"
)

// Every command's help has an example and fits a terminal, and -o has the same meaning everywhere.
func TestHelp(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Name() == "completion" || c.Name() == "help" || c.IsAdditionalHelpTopicCommand() {
			return
		}
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s: the help has no example of it", c.CommandPath())
		}
		if regexp.MustCompile(`(?i)^` + c.Name() + ` \w+s `).MatchString(c.Long) {
			t.Errorf("%s: begin its help in the imperative", c.CommandPath())
		}
		for line := range strings.Lines(helpOf(t, strings.TrimPrefix(c.CommandPath(), "quorate"))) {
			if len(strings.TrimSuffix(line, "\n")) > helpWidth {
				t.Errorf("%s: this line of its help is too long:\n%s", c.CommandPath(), line)
			}
		}
		if f := c.Flags().ShorthandLookup("o"); f != nil && f.Value.Type() != "format" {
			t.Errorf("%s: -o is --%s", c.CommandPath(), f.Name)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(Command())
}

func helpOf(t *testing.T, words string) string {
	t.Helper()
	var out bytes.Buffer
	if code := Main(strings.Fields("help "+words), nil, &out, &out); code != 0 {
		t.Fatalf("quorate help %s exits with %d: %s", words, code, &out)
	}
	return out.String()
}

func TestHelpInAnEmergency(t *testing.T) {
	const prepare = "quorate artifacts build -f FILE"
	for words, want := range map[string]string{
		"":      `(?s)quorate help recovery.*Back up and recover:\n  backup .*\n  etcd +Recover.*Destroy:\n  reset `,
		"reset": "(?s)destroys an adopted.*refuses a cluster of hand-written units",
		"recovery": `(?s)ignore ./cluster.yaml.*quorate adopt.*deleted.*quorate undo.*has quorum.*quorate apply.*rotate ca --extend.*` +
			`no quorum.*etcd recover.*etcd restore.*gone.*backup restore`,
		"undo": prepare, "history": prepare, "drill restore": prepare,
		"etcd recover": prepare, "etcd restore": prepare, "backup restore": prepare,
	} {
		wrapped := regexp.MustCompile(strings.ReplaceAll(want, " ", `\s`))
		if got := helpOf(t, words); !wrapped.MatchString(got) {
			t.Errorf("quorate help %s does not match %s:\n%s", words, want, got)
		}
	}
}

func TestRecoveryHelpHasValidCommandLines(t *testing.T) {
	lines := regexp.MustCompile(`(?m)^ +quorate (.*)`).FindAllStringSubmatch(helpOf(t, "recovery"), -1)
	if len(lines) == 0 {
		t.Fatal("no command lines")
	}
	for _, line := range lines {
		cmd, rest, err := Command().Find(strings.Fields(line[1]))
		err = errors.Join(err, cmd.ParseFlags(rest), cmd.ValidateArgs(cmd.Flags().Args()))
		if err != nil || cmd.HasSubCommands() && len(rest) > 0 {
			t.Errorf("quorate %s is not valid: %v", line[1], err)
		}
	}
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
		"recover":                                "quorate etcd recover",
		"restore":                                "quorate help recovery",
		"rollback":                               "quorate help recovery",
		"backup test":                            "quorate drill restore --from",
		"backup save":                            "--to FILE --with-keys",
		"maintenance":                            "quorate keep",
		"uninstall":                              "destroys the cluster, even an adopted one",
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
			words := strings.Fields(strings.TrimPrefix(m[1], "help "))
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

func TestHintsLeadWithTheClosestCommand(t *testing.T) {
	for want, got := range map[string]string{
		"`quorate etcd recover": instead("quorate", []string{"recover"}),
		"`quorate etcd restore": instead("quorate etcd snapshot", []string{"restore"}),
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q does not begin with %s", got, want)
		}
	}
}

func TestReflow(t *testing.T) {
	long := strings.Repeat("word ", 15) + "word"
	text := "One\ntwo.\n\nHeading\n  " + long + "\n  end:\n    quorate a\n    quorate b"

	want := "One two.\n\nHeading\n  " + strings.TrimSuffix(long, " word") + "\n  word end:\n    quorate a\n    quorate b"
	if got := reflow(text); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestSSHAndS3FlagsAreGrouped(t *testing.T) {
	want := regexp.MustCompile(`(?s)\nFlags:\n.*--skip-invalid.*\nSSH flags:\n +--accept-new .*\nS3 flags:\n +--s3-ca .*\nGlobal flags:\n`)
	if got := helpOf(t, "backup restore"); !want.MatchString(got) {
		t.Errorf("the help does not match %s:\n%s", want, got)
	}
}

func TestAcceptHostKeysIsAnAlias(t *testing.T) {
	for _, name := range []string{"adopt", "acceptance", "apply", "etcd restore"} {
		cmd, _, err := Command().Find(strings.Fields(name))
		if err == nil {
			err = cmd.ParseFlags([]string{"--accept-host-keys"})
		}
		if err != nil || !cmd.Flags().Changed("accept-new") {
			t.Errorf("%s --accept-host-keys does not set --accept-new: %v", name, err)
		}
	}
}

func TestEveryOverrideIsInTheManual(t *testing.T) {
	_, table, _ := strings.Cut(string(testenv.ReadFile(t, "../../docs/commands.md")), "\n## Overrides\n")
	override := regexp.MustCompile(`^(accept|ignore|force|skip|allow)-`)

	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			onlyFetchesLess := f.Name == "skip-metrics-server"
			if override.MatchString(f.Name) && !onlyFetchesLess && !strings.Contains(table, "\n| `--"+f.Name) {
				t.Errorf("docs/commands.md does not say what %s --%s risks", c.CommandPath(), f.Name)
			}
		})
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(Command())
}
