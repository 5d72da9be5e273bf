package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/acceptance"
	"quorate.dev/quorate/internal/ops/fetch"
)

// accepting holds the options of the acceptance command.
type accepting struct {
	target
	test       acceptance.Test
	from, to   string
	adopt, yes bool
}

func acceptanceCommand() *cobra.Command {
	var a accepting
	cmd := &cobra.Command{
		Use:   "acceptance [USER@]ADDRESS[:PORT]... | -f FILE",
		Short: "Test a cluster's whole life on three or four empty hosts",
		Long: `Create a cluster, grow it to three control plane nodes, cut off the third, save and restore
a snapshot, upgrade, and reset the hosts. A fourth host is a worker. Hosts that have a cluster,
containers or their data are refused. The report on stdout has no secrets or addresses.

With addresses, the test uses the upstream downloads. For mirrors, SSH settings or another pod
network, list the hosts in a file from quorate init. Its name, endpoint, load balancer and
maintenance settings are not used.

With --adopt, the test starts from a kubeadm cluster on the first host, and destroys it. It
logs in only to the hosts that you list, and refuses a cluster that has any other. The
network plugin must run as a DaemonSet, so that new nodes get it.

If the test fails or is killed, the cluster stays on the hosts, and its file in a new directory
here. Exit codes: 0 passed, 1 failed, 3 refused.`,
		Example: "  quorate acceptance root@10.0.0.11 root@10.0.0.12 root@10.0.0.13 >report.txt\n  quorate acceptance -f spare.yaml",
	}
	f := cmd.Flags()
	f.StringVarP(&a.file, "file", "f", "", "a cluster file with the hosts, instead of addresses")
	f.BoolVar(&a.acceptNew, "accept-new", false, acceptNewUsage)
	f.StringVar(&a.from, "from", "", "the Kubernetes version to create (default: the newest known patch of the previous minor version)")
	f.StringVar(&a.to, "to", release.Default, "the Kubernetes version to upgrade to; with a file, its version is used")
	f.BoolVar(&a.adopt, "adopt", false, "adopt and destroy an existing cluster; you must confirm by typing, even with --yes")
	f.DurationVar(&a.test.MaxGap, "max-gap", 10*time.Second, "how long clients and pods may be without the API, except during the restore")
	f.BoolVarP(&a.yes, "yes", "y", false, "do not ask for confirmation before using empty hosts")
	return withForm(cmd, func(f form, args []string) error {
		want, err := a.cluster(cmd, args)
		if err != nil {
			return usageError{err}
		}
		return a.run(cmd, f, want)
	})
}

// cluster returns the cluster that the command line describes.
func (a *accepting) cluster(cmd *cobra.Command, addresses []string) (_ *spec.Cluster, err error) {
	switch {
	case (a.file == "") == (len(addresses) == 0) || a.file == "-":
		return nil, errors.New("give either the addresses of three or four hosts, or the path of a cluster file with -f")
	case a.file != "" && cmd.Flags().Changed("to"):
		return nil, errors.New("--to cannot be combined with a file: set spec.kubernetes.version")
	case a.adopt && a.from != "":
		return nil, errors.New("--from cannot be combined with --adopt, which starts from the cluster's version")
	case a.file == "":
		hosts := starterHosts(addresses[:min(3, len(addresses))], addresses[min(3, len(addresses)):])
		for i, h := range hosts {
			user, address, port, err := loginOf(h.Address)
			if err != nil || net.ParseIP(address) == nil {
				return nil, fmt.Errorf("%s: expected [user@]address[:port] with an IP address", h.Address)
			}
			hosts[i] = spec.Host{Name: h.Name, Roles: h.Roles, Address: address, SSH: &spec.SSH{User: user, Port: port}}
		}
		a.file, a.text = "arguments", spec.InitVersion(acceptance.Name, a.to, hosts...)
	default:
		if a.file, err = filepath.Abs(a.file); err != nil { // the paths in it must work from the test's directory
			return nil, err
		}
	}
	file, _, err := a.read(cmd, spec.LoadBytes)
	if err != nil {
		return nil, err
	}
	if a.text != nil {
		file.Spec.Artifacts.Source = "upstream"
		delete(file.Spec.Artifacts.Versions, "etcd") // so that it is upgraded with Kubernetes
	}
	return acceptance.Cluster(*file)
}

func (a *accepting) run(cmd *cobra.Command, f form, want *spec.Cluster) error {
	dir, err := os.MkdirTemp(".", "quorate-acceptance-")
	if err != nil {
		return err
	}
	t := &a.test
	defer func() {
		if !t.LeftCluster() {
			os.RemoveAll(dir)
		}
	}()
	if t.Path, err = filepath.Abs(filepath.Join(dir, "cluster.yaml")); err != nil {
		return err
	}
	t.Say = func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
	t.Fetcher = func(file *spec.Cluster) fetch.Fetcher { return a.fetcher(cmd, file) }
	t.Command = func(args ...string) (traffic.Report, error) { return runNested(cmd, append(args, "-f", t.Path)) }
	t.With = func(do func(acceptance.Session) error) error {
		s, err := (&target{file: t.Path, acceptNew: a.acceptNew}).open(cmd, noArtifacts)
		if err != nil {
			return err
		}
		defer s.close()
		return do(acceptance.Session{File: s.file, Engine: s.engine, Hosts: s.hosts})
	}
	if err := a.agree(cmd, want); err != nil {
		return err
	}
	report, failed := t.Run(cmd.Context())
	if err := f.print(cmd, report.Text(), "acceptance", report); failed == nil {
		return err
	}
	text := failed.Error() // not wrapped, because the advice for its cause would be to repeat this command
	if t.LeftCluster() {
		text += "\nnext: when you have looked into it, remove the cluster with `" + t.Cleanup() + "`"
	}
	return reportedError{errors.New(text)}
}

// agree checks the hosts without changing them, and asks for confirmation.
func (a *accepting) agree(cmd *cobra.Command, want *spec.Cluster) (err error) {
	var adopted *spec.Cluster
	first := want.ControlPlanes()[0]
	if a.adopt {
		reach := func(h spec.Host) host.Host { return connect(a.config(cmd, want, h)) }
		if adopted, err = acceptance.Discover(cmd.Context(), want, reach); err != nil {
			return fmt.Errorf("%w: %w", errRefused, err)
		}
	}
	if err := a.test.Prepare(cmd.Context(), want, adopted, a.from); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	fmt.Fprint(cmd.ErrOrStderr(), a.test.Description())
	if phrase := "destroy " + first.Address; a.adopt && typed(cmd, fmt.Sprintf("Type %q to confirm: ", phrase), phrase) != nil {
		return fmt.Errorf("%w: you did not type %q", errRefused, phrase)
	}
	if a.adopt || a.yes {
		return nil
	}
	return confirm(cmd, "Start the test?")
}

// runNested runs another quorate command in this process, with all of its output on stderr.
func runNested(parent *cobra.Command, args []string) (probe traffic.Report, err error) {
	root, out := Command(), parent.ErrOrStderr()
	fmt.Fprintln(out, "$ quorate", strings.Join(args, " "))
	root.SetArgs(args)
	root.SetIn(strings.NewReader(""))
	root.SetOut(out)
	root.SetErr(out)
	cmd, err := root.ExecuteContextC(context.WithValue(parent.Context(), probeReport{}, &probe))
	if err == nil || errors.Is(err, errChanges) {
		return probe, nil
	}
	return probe, errors.New(strings.TrimPrefix(explain(cmd, err).what, "quorate: "))
}
