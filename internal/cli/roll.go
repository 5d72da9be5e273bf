package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/roll"
	"quorate.dev/quorate/internal/ops/roll/recipe"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// rollFlags are the flags of `quorate roll`.
type rollFlags struct {
	roll.Operation
	file, recipe                                   string
	yes, dryRun, probe, print, abandon, forceDrain bool
	drainTime                                      time.Duration
}

func rollCommand() *cobra.Command {
	var o rollFlags
	cmd := &cobra.Command{
		Use: "roll [HOST...] [-- ARG...]", Short: "Patch and reboot hosts in turn: drain, run a script, reboot, verify, uncordon",
		Example: "  quorate roll --recipe os-updates\n  quorate roll --run ./patch.sh --reboot if-needed\n  quorate roll w1 w2 --reboot always",
		Long: `Take control plane nodes one at a time, and then workers in batches. The roll stops at the
first failure, and leaves that node cordoned. Repeat the command to resume, from any machine.
With --dry-run, it exits with 2 if there is something to do. Rehearse on a copy of your cluster first.`,
		Args: cobra.ArbitraryArgs,
	}
	f := cmd.Flags()
	f.StringVar(&o.Role, "role", "", "take the hosts that have this role in the file (default: all hosts, or the named ones)")
	f.StringVar(&o.file, "run", "", "a script on this machine to run as root on each host")
	f.StringVar(&o.Script, "command", "", "a shell command to run as root on each host")
	f.StringVar(&o.recipe, "recipe", "", "a built-in script: "+strings.Join(recipe.Names(), ", "))
	f.StringVar(&o.Reboot, "reboot", "", "never, if-needed or always (default: if-needed for a recipe, otherwise never)")
	f.DurationVar(&o.BootTimeout, "boot-timeout", 15*time.Minute, "how long a host may take to boot, and then to serve again")
	f.DurationVar(&o.drainTime, "drain-timeout", engine.DrainTime, "how long draining a host may take")
	f.BoolVar(&o.forceDrain, "force-drain", false, "delete pods that no controller recreates, and proceed when the drain times out")
	f.BoolVar(&o.AcceptOutage, "accept-outage", false, "allow stages that interrupt the API, etcd, or pods that no other node can run")
	f.StringSliceVar(&o.IgnoreHostChecks, "ignore-host-checks", nil, "continue even if these checks fail: "+runningHostChecks)
	f.VisitAll(func(flag *pflag.Flag) { flag.Annotations = map[string][]string{repeated: nil} })
	gateFlags(cmd, &o.Operation.Operation, "host")
	f.BoolVar(&o.Retry, "retry", false, "run a script again where it failed or was cut short, and accept a changed one")
	f.BoolVar(&o.abandon, "abandon", false, "end an unfinished roll; its nodes stay as they are")
	f.BoolVar(&o.print, "print", false, "only print the recipe")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the plan")
	f.BoolVar(&o.probe, "probe", false, "query the cluster 10 times a second, and report what clients would have noticed")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		if err := o.read(cmd); err != nil {
			return usageError{err}
		}
		if o.print {
			return f.print(cmd, o.Recipe.Print(), "recipe", map[string]string{"script": o.Recipe.Print()})
		}
		s, err := t.open(cmd, artifactNames)
		if err != nil {
			return err
		}
		defer s.close()
		o.Operation.Operation = s.operation(o.Operation.Operation)
		if !o.abandon {
			return o.run(cmd, s, f)
		}
		w := s.watch(cmd, f, "roll --abandon")
		defer w.close()
		return w.end(cmd.Context(), o.Abandon(cmd.Context()))
	})
}

// read validates the command line, and loads the script.
func (o *rollFlags) read(cmd *cobra.Command) error {
	o.Names, o.Args = rollArgs(cmd)
	scripts := len(lists.Where([]string{"run", "command", "recipe"}, cmd.Flags().Changed))
	var known bool
	if o.Recipe, known = recipe.Find(o.recipe); known {
		o.Reboot = cmp.Or(o.Reboot, roll.IfNeeded)
	}
	if o.file != "" {
		text, err := localfile.Read(o.file, 1<<20)
		if err != nil {
			return fmt.Errorf("--run: %w", err)
		}
		o.Script = string(text)
	}
	switch o.Reboot = cmp.Or(o.Reboot, roll.Never); {
	case o.abandon && (o.dryRun || o.Retry):
		return errors.New("--abandon cannot be combined with --dry-run or --retry")
	case scripts > 1:
		return errors.New("give only one of --run, --command and --recipe")
	case !known && (o.print || o.recipe != ""):
		return fmt.Errorf("--recipe %q: give one of %s", o.recipe, strings.Join(recipe.Names(), ", "))
	case scripts == 1 && !known && (strings.TrimSpace(o.Script) == "" || strings.ContainsRune(o.Script, 0)):
		return errors.New("the script is empty, or is not text")
	case !slices.Contains([]string{roll.Never, roll.IfNeeded, roll.Always}, o.Reboot):
		return fmt.Errorf("--reboot %q: give never, if-needed or always", o.Reboot)
	case scripts == 0 && len(o.Args) > 0:
		return errors.New("the arguments after -- need a script")
	case scripts == 0 && o.Reboot == roll.Never && !o.abandon:
		return errors.New("give --run, --command, --recipe, or --reboot with if-needed or always")
	case cmd.Flags().Changed("role") && (o.Role == "" || len(o.Names) > 0):
		return errors.New("give either a role or the names of hosts")
	case o.BootTimeout <= 0:
		return fmt.Errorf("--boot-timeout %s: must be positive", o.BootTimeout)
	}
	return nil
}

// checkHosts rejects a name or a role that selects nothing.
func (o *rollFlags) checkHosts(hosts []spec.Host) error {
	if unknown := lists.Without(o.Names, lists.Map(hosts, func(h spec.Host) string { return h.Name })); len(unknown) > 0 {
		return usageError{fmt.Errorf("%q is not a host in the file that quorate logs in to", unknown[0])}
	}
	if o.Role != "" && !slices.ContainsFunc(hosts, func(h spec.Host) bool { return h.Has(o.Role) }) {
		return usageError{fmt.Errorf("--role %q: no host that quorate logs in to has this role in the file", o.Role)}
	}
	return nil
}

func (o *rollFlags) run(cmd *cobra.Command, s *session, f form) error {
	if err := cmp.Or(o.checkHosts(s.file.SSHHosts()), s.prepareGate(cmd, &o.Gate)); err != nil {
		return err
	}
	s.engine.DrainTime, s.engine.ForceDrain = o.drainTime, o.forceDrain
	o.Command, o.Fetcher, o.Save = rollAgain(cmd, false), s.target.fetcher(cmd, s.file), s.saveOutput
	if o.probe {
		o.Probe = &traffic.Report{Lost: []int{}}
	}
	r, err := o.Plan(cmd.Context())
	if err != nil {
		return err
	}
	if p := r.Change.Plan(); o.dryRun && len(p.Blocked) == 0 {
		if err := f.print(cmd, p.Text(), "plan", p); err != nil || r.Idle() {
			return err
		}
		return errChanges
	}
	if err := agree(cmd, f, r.Change, o.yes); err != nil || r.Idle() {
		return err
	}
	begun, w := time.Now(), s.watch(cmd, f, "roll")
	err = r.Run(cmd.Context(), w.end)
	if w.close(); err == nil && !f.json() {
		fmt.Fprintf(cmd.OutOrStdout(), "done in %s\n", time.Since(begun).Round(100*time.Millisecond))
	}
	if o.probe {
		err = errors.Join(err, f.tell(cmd, o.Probe.String()+"\n", "probe", map[string]any{"report": *o.Probe}))
	}
	return err
}

// saveOutput stores the output of a roll's script next to the journal.
func (s *session) saveOutput(name string, output []byte) (string, error) {
	about := aboutCluster(s.file)
	about.ID = s.engine.ClusterID()
	dir, err := about.dir()
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "roll", name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return "", err
	}
	return file, localfile.Replace(file, output, 0o600)
}

// rollArgs splits the positional arguments into hosts and the script's arguments.
func rollArgs(cmd *cobra.Command) (hosts, args []string) {
	all := cmd.Flags().Args()
	if n := cmd.ArgsLenAtDash(); n >= 0 {
		return all[:n], all[n:]
	}
	return all, nil
}

// rollAgain returns the command line that resumes a roll.
func rollAgain(cmd *cobra.Command, retry bool) string {
	hosts, args := rollArgs(cmd)
	text := command(cmd, strings.Join(append([]string{"roll"}, hosts...), " ")) + repeatedFlags(cmd)
	if isSet(cmd, "abandon") {
		text += " --abandon"
	} else if retry {
		text += " --retry"
	}
	if len(args) > 0 {
		text += " -- " + strings.Join(lists.Map(args, host.Quote), " ")
	}
	return text
}
