package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt"
)

// adopting holds the options of the adopt command.
type adopting struct {
	target
	form         form
	file         string // the output file, or "" for stdout
	hosts        []string
	ssh          spec.SSH
	name, report string
	caKey        string
	verbose      bool
}

// adoptDoc is the JSON output: the report and the cluster file.
type adoptDoc struct {
	File string `json:"file"`
	adopt.Report
}

func adoptCommand() *cobra.Command {
	var a adopting
	cmd := &cobra.Command{
		Use:   "adopt --host [USER@]ADDRESS[:PORT]...",
		Short: "Inspect an existing cluster and write a cluster file for it",
		Long: `Discover a cluster that was set up with kubeadm or by hand, starting from one of its control
plane nodes. Adopt inspects every host that the API server and etcd list, writes the cluster
file to stdout or to --output, and writes a report to stderr. It is strictly read-only: nothing
is changed on any host or in the cluster.

Adopt then makes the first plan, and shows it if it is not empty, for example because something
has stopped or certificates have expired. That does not affect the exit code. Anything the file
does not specify keeps its existing configuration.
An unreachable host is listed in the file with what the other hosts know about it.

Control planes that run as hand-written systemd units are also recognized. Hosts can join and
leave such a cluster, its certificates are renewed, and it can be upgraded; its flags cannot be
changed through the file.`,
		Example: `  quorate adopt --host root@10.0.0.11 --accept-new --output cluster.yaml
  quorate adopt --host admin@10.0.0.11 --ssh-key ~/.ssh/prod \
    --report report.txt --output cluster.yaml`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.run(cmd) },
	}
	f := cmd.Flags()
	f.StringArrayVar(&a.hosts, "host", nil, "a control plane node of the cluster; can be repeated")
	f.StringVar(&a.name, "name", "", "the cluster's name in the file (default: the name in the kubeadm configuration)")
	f.StringVar(&a.caKey, "ca-key", "", "the file on this machine that holds the CA key, if no host has it")
	f.StringVar(&a.report, "report", "", "also write the report to this file")
	sshFlags(f, &a.ssh)
	f.BoolVar(&a.acceptNew, "accept-new", false, acceptNewUsage)
	f.BoolVar(&a.verbose, "verbose", false, "print the full report of a kubeadm cluster instead of its summary")
	a.form = textForm
	f.VarP(formOrFile{&a.form, &a.file}, "output", "o", "text | json (includes the file) | the file to write, such as cluster.yaml")
	return cmd
}

func (a *adopting) run(cmd *cobra.Command) error {
	if len(a.hosts) == 0 {
		return usageError{errors.New("specify a control plane node with --host, such as --host root@10.0.0.11")}
	}
	ctx := cmd.Context()
	o := adopt.Options{Name: a.name, Now: time.Now()}
	if err := a.readCAKey(&o); err != nil {
		return err
	}
	for i, text := range a.hosts {
		user, address, port, err := loginOf(text)
		if err != nil {
			return usageError{err}
		}
		if i == 0 {
			a.ssh.User, a.ssh.Port = user, port
			a.identifyBy(address)
		}
		seed := adopt.Seed{Address: address}
		if user != a.ssh.User || port != a.ssh.Port {
			seed.SSH = &spec.SSH{User: user, Port: port}
		}
		seed.Host = a.reach(cmd, a.ssh, spec.Host{Name: address, Address: address, SSH: seed.SSH})
		o.Seeds = append(o.Seeds, seed)
		a.models = append(a.models, host.Endpoint{Name: address, Address: address})
	}
	o.SSH = a.ssh
	o.Connect = a.reachDiscovered(cmd, a.ssh)
	defer func() {
		for _, s := range o.Seeds {
			_ = s.Host.Close() // nothing was written
		}
	}()
	found, err := adopt.Inspect(ctx, o)
	if by := (adopt.UnitsError{}); errors.As(err, &by) {
		return a.units(cmd, o, by)
	}
	if err != nil {
		return err
	}
	text, r, err := found.Make()
	if r.Cluster == "" {
		return err
	}
	if err != nil { // show the report anyway
		a.show(cmd, r)
		return errors.Join(err, a.keep(r.Text()))
	}
	return a.deliver(cmd, text, r)
}

// show prints the report, or only its summary.
func (a *adopting) show(cmd *cobra.Command, r adopt.Report) {
	text := r.Summary
	if a.verbose {
		text = r.Text
	}
	fmt.Fprint(cmd.ErrOrStderr(), text())
}

// keep writes the report to the file that --report names. An existing file is backed up next to it.
func (a *adopting) keep(report string) error {
	if a.report == "" {
		return nil
	}
	var err error
	if old, _ := os.Stat(a.report); old != nil && old.Mode().IsRegular() {
		_, err = replaceFile(a.report, []byte(report))
	} else {
		err = os.WriteFile(a.report, []byte(report), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write the report: %w; next: choose another path with --report", err)
	}
	return nil
}

func (a *adopting) deliver(cmd *cobra.Command, file []byte, r adopt.Report) error {
	if err := a.keep(r.Text()); err != nil {
		return err
	}
	if a.form.json() {
		a.showFirstPlan(cmd, file)
		return a.form.print(cmd, "", "adopt", adoptDoc{string(file), r})
	}
	a.show(cmd, r)
	return a.writeResult(cmd, file)
}

// writeResult writes the cluster file to --output or stdout, and prints the first plan and the next step.
func (a *adopting) writeResult(cmd *cobra.Command, file []byte) error {
	if a.file != "" {
		return a.write(cmd, file)
	}
	if _, err := cmd.OutOrStdout().Write(file); err != nil {
		return err
	}
	a.showFirstPlan(cmd, file)
	fmt.Fprint(cmd.ErrOrStderr(), "\nNothing was changed. Save the output as cluster.yaml, then run `quorate plan`.\n")
	return nil
}

// write atomically writes the cluster file to --output. An existing file is backed up.
func (a *adopting) write(cmd *cobra.Command, file []byte) error {
	kept, err := replaceFile(a.file, file)
	if err == nil {
		err = os.Chmod(a.file, 0o644) // it holds no secret
	}
	if err != nil {
		return fmt.Errorf("write cluster file: %w", err)
	}
	a.showFirstPlan(cmd, file)
	message := "\nwrote " + a.file + "\n"
	if kept != "" {
		message += "kept: " + kept + "\n"
	}
	_, err = fmt.Fprintf(cmd.ErrOrStderr(), "%snothing was changed on any host; next: quorate plan -f %s\n", message, a.file)
	return err
}

// formOrFile is the --output flag of a command that produces a file. Its value is an output format or a path.
type formOrFile struct {
	form *form
	file *string
}

// String returns the value as the user would type it.
func (o formOrFile) String() string {
	if o.form == nil { // pflag calls this on a zero value to find the default
		return string(textForm)
	}
	return cmp.Or(*o.file, string(*o.form))
}

// Type returns the name of the value in --help.
func (formOrFile) Type() string { return "format" }

// Set accepts an output format, or a path that contains a dot or a slash.
func (o formOrFile) Set(s string) error {
	if strings.ContainsAny(s, "./") {
		*o.form, *o.file = textForm, s
		return nil
	}
	*o.file = ""
	return o.form.Set(s)
}

// reach prepares the connection to a host, with the same defaults as a cluster file.
func (t *target) reach(cmd *cobra.Command, ssh spec.SSH, h spec.Host) host.Host {
	file := spec.Default(&spec.Cluster{Spec: spec.Spec{SSH: ssh, Hosts: []spec.Host{h}}}, ".")
	return connect(t.config(cmd, file, file.Spec.Hosts[0]))
}

// reachDiscovered returns a function that connects to the nodes that an inspection finds.
func (t *target) reachDiscovered(cmd *cobra.Command, ssh spec.SSH) func(name, address string) host.Host {
	return func(name, address string) host.Host {
		return t.reach(cmd, ssh, spec.Host{Name: name, Address: address})
	}
}

// loginOf parses [user@]address[:port]. Port 0 means the default.
func loginOf(text string) (user, address string, port int, err error) {
	user, address, found := strings.Cut(text, "@")
	if !found {
		user, address = "", text
	}
	if h, p, serr := net.SplitHostPort(address); serr == nil {
		n, perr := strconv.ParseUint(p, 10, 16)
		if perr != nil || n == 0 {
			return "", "", 0, fmt.Errorf("--host %s: %q is not a port", text, p)
		}
		address, port = h, int(n)
	}
	if address == "" || strings.ContainsAny(address, " /") {
		return "", "", 0, fmt.Errorf("--host %s: expected [user@]address[:port]", text)
	}
	return user, address, port, nil
}
