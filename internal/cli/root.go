package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/ops/gate"
	"quorate.dev/quorate/internal/ops/recovery"
	"quorate.dev/quorate/internal/ops/rotate"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/version"
)

// Exit codes.
const (
	exitFailed  = 1
	exitUsage   = 2 // or: changes are pending
	exitBlocked = 3 // or: refused
)

// errChanges makes `plan` exit with 2 when there is something to do.
var errChanges = errors.New("changes are pending")

// errInterrupted is the error of a command that was interrupted while it was only reading.
var errInterrupted = errors.New("interrupted")

// errRefused means that the user or a check declined the change.
var errRefused = apply.ErrRefused

// Main runs one command and returns its exit code.
func Main(args []string, in io.Reader, out, errOut io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return execute(ctx, args, in, out, errOut)
}

// RunWithHosts is Main for tests, with stand-ins for the hosts and without input. It is not safe for concurrent use.
func RunWithHosts(ctx context.Context, hosts func(host.Config) host.Host, args []string, out, errOut io.Writer) int {
	original := connect
	defer func() { connect = original }()
	connect = hosts
	return execute(ctx, args, strings.NewReader(""), out, errOut)
}

func execute(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	muteStandardLog()
	root := Command()
	root.SetArgs(args)
	root.SetIn(in)
	plainOut, plainErr := &plainWriter{to: out}, &plainWriter{to: errOut}
	defer plainOut.flush()
	defer plainErr.flush()
	root.SetOut(plainOut)
	root.SetErr(plainErr)
	begun := false
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		begun = true
		plainOut.colours = coloured(out) && !isJSON(cmd)
		plainErr.colours = coloured(errOut)
		return setTimeoutFactor(cmd)
	}
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && !begun {
		err = usageError{misplaced(cmd, err)} // an unknown command, a wrong number of arguments
	}
	if ctx.Err() != nil && err != nil && !errors.As(err, new(ended)) {
		err = fmt.Errorf("%w (%w)", errInterrupted, err)
	}
	if err != nil && !errors.Is(err, errChanges) && !errors.Is(err, errUnhealthy) {
		err = limits.WithHint(err)
		fail(cmd, err)
		fmt.Fprint(plainErr, explain(cmd, err))
	}
	return exitCode(err)
}

func exitCode(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, errChanges), isUsageError(err), errors.As(err, new(drill.NameError)):
		return exitUsage
	case errors.As(err, new(engine.BlockedError)), errors.As(err, new(engine.NotApprovedError)), errors.As(err, new(engine.Held)),
		errors.As(err, new(engine.NotForgottenError)), errors.As(err, new(etcdadmin.Refused)), errors.Is(err, errRefused),
		errors.As(err, new(rotate.RefusedError)), errors.As(err, new(drill.RefusedError)), errors.As(err, new(backup.RefusedError)),
		errors.As(err, new(gate.PausedError)), errors.As(err, new(apply.UncheckedError)):
		return exitBlocked
	}
	return exitFailed
}

// usageError is an invalid command line or cluster file.
type usageError struct{ error }

func (u usageError) Unwrap() error { return u.error }

func isUsageError(err error) bool {
	return errors.As(err, new(usageError)) || errors.As(err, new(fetch.InputError)) || errors.As(err, new(recovery.RequestError))
}

// Command returns quorate's root command. Main runs it, and the man pages and shell completions are generated from it.
func Command() *cobra.Command {
	root := &cobra.Command{
		Use: "quorate",
		Example: `  # Check an existing cluster without changing it
  quorate doctor --host root@10.0.0.11 --accept-new
  quorate adopt --host root@10.0.0.11 --accept-new --output cluster.yaml
  quorate status

  # Create a new cluster
  quorate init --name prod --control-plane 10.0.0.11,10.0.0.12,10.0.0.13 \
    --worker 10.0.0.21
  quorate apply`,
		Short: "Highly available Kubernetes control planes on your own machines",
		Long: `quorate creates, changes and repairs highly available Kubernetes control planes on your
own machines, from one file and over SSH. Before it changes anything, it shows what will
happen and what losing a host along the way would mean.

If something is down or lost, run: quorate help recovery`,
		Version:       version.Current().String(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetVersionTemplate("quorate {{.Version}}\n")
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), helpText(cmd)) })
	root.PersistentFlags().Int(timeoutFactorFlag, 1, "multiply all time limits, for slow hosts or links (or set "+timeoutFactorVariable+")")
	section(root, "Set up", adoptCommand(), initCommand(), validateCommand(), artifactsCommand(), kubeconfigCommand())
	section(root, "Change", planCommand(), applyCommand(), rollCommand(), rotateCommand(), tokenCommand(), forgetCommand(), leaveCommand())
	section(root, "Diagnose and test", statusCommand(), doctorCommand(), journalCommand(), supportCommand(), drillCommand(),
		acceptanceCommand())
	section(root, "Back up and recover", backupCommand(), etcdCommand(), undoCommand(), historyCommand(), keepCommand())
	section(root, "Destroy", resetCommand())
	root.AddCommand(schemaCommand(), versionCommand(), recoveryTopic())
	tellYes(group(root, labCommands()...))
	root.SetGlobalNormalizationFunc(resolveAlias)
	return root
}

const acceptNewUsage = "(alias: --accept-host-keys) ask about unknown SSH host keys and record those you accept"

func resolveAlias(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if name == "accept-host-keys" {
		return "accept-new"
	}
	return pflag.NormalizedName(name)
}

// tellYes extends the help for --accept-new with the effect of --yes, in every command that has both.
func tellYes(cmd *cobra.Command) {
	if f := cmd.Flags().Lookup("accept-new"); f != nil && cmd.Flags().Lookup("yes") != nil {
		f.Usage += "; with --yes, record them without asking"
	}
	for _, sub := range cmd.Commands() {
		tellYes(sub)
	}
}

func versionCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "version", Example: "  quorate version", Short: "Print version, commit, date and platform", Args: cobra.NoArgs}
	return withForm(cmd, func(f form, _ []string) error {
		return f.print(cmd, "quorate "+version.Current().String()+"\n", "version", version.Current())
	})
}
