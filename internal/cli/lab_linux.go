package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/util/plain"
)

// labSeed returns the path of the artifact store that lab hosts mount read-only.
var labSeed = func() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(cache, "quorate", "store")
}

func labCommands() []*cobra.Command {
	cmd := &cobra.Command{
		Use: "lab", Example: "  quorate lab up demo\n  quorate lab cut demo/cp1",
		Short: "Run test hosts on this machine: containers with systemd and SSH on their own bridge",
		Long: `Create test hosts on this machine: containers with systemd and SSH on their own bridge, and
a cluster file that lists them. Requires root, systemd-nspawn, and mmdebstrap or debootstrap.

With --vm N, the first N hosts in "lab list" order are virtual machines with their own
kernel, disk and firewall: --control-planes 1 --workers 1 --vm 2 creates two machines. They
require QEMU and are slow without KVM. "apply" uploads binaries to them, whereas containers
read binaries from this machine's artifact store.

HOST is NAME/cp1, or just cp1 with --lab NAME or if there is only one lab.`,
		Args: cobra.ArbitraryArgs, RunE: subcommands,
	}
	var in string
	cmd.PersistentFlags().StringVar(&in, "lab", "", "the lab that HOST is in")
	cmd.AddCommand(labUp(), labList(), labDown(), labSSH(&in), labExec(&in), labClean(),
		labPower("power-on HOST", "Boot a host and wait until SSH responds", &in, (*lab.Lab).PowerOn),
		labPower("reinstall HOST", "Boot a host with a fresh file system and a new SSH host key", &in, (*lab.Lab).Reinstall),
		labPower("heal HOST", "Undo cut and hang on a host", &in, (*lab.Lab).Heal), labHang(&in),
	)
	var ports string
	cut := labPower("cut HOST", "Drop all of a host's packets, or only those on some ports", &in,
		func(l *lab.Lab, ctx context.Context, host string) error {
			if ports != "" {
				return l.CutPorts(ctx, host, ports)
			}
			return l.Cut(ctx, host)
		})
	cut.Flags().StringVar(&ports, "ports", "", "only TCP packets from and to these ports, such as 2379-2380,6443")
	cmd.AddCommand(cut)
	var hard bool
	off := labPower("power-off HOST", "Stop a host", &in, func(l *lab.Lab, ctx context.Context, host string) error {
		return l.PowerOff(ctx, host, hard)
	})
	off.Flags().BoolVar(&hard, "hard", false, "cut the power without a clean shutdown")
	cmd.AddCommand(off)
	return []*cobra.Command{cmd}
}

func labUp() *cobra.Command {
	var o lab.Options
	var quick, noStore bool
	var like target
	cmd := &cobra.Command{
		Use: "up NAME", Example: `  quorate lab up demo --control-planes 3 --workers 2
  quorate lab up old --workers 1 --os debian:13,w1=debian:11`,
		Short: "Create hosts, with NAME.yaml and NAME.key for them",
		Args:  cobra.ExactArgs(1),
	}
	f := cmd.Flags()
	f.IntVar(&o.ControlPlanes, "control-planes", 3, "number of control plane nodes")
	f.IntVar(&o.Workers, "workers", 0, "number of workers")
	f.IntVar(&o.Etcd, "etcd", 0, "number of dedicated etcd hosts")
	f.IntVar(&o.LoadBalancers, "load-balancers", 0, "number of bare hosts for load balancers")
	f.StringSliceVar(&o.OS, "os", []string{lab.DefaultOS}, "the hosts' operating system: debian:11, 12 or 13; "+
		"prefix it with HOST= to set it for one host")
	f.StringVar(&like.file, "like", "", "like --quick, with the versions, mirrors and checksums from this cluster file")
	f.BoolVar(&quick, "quick", false, "use the Kubernetes version that this machine can get fastest, and fetch its binaries while the hosts "+
		"are created")
	f.BoolVar(&noStore, "no-store", false, "do not share this machine's binaries with the hosts: apply uploads them")
	f.IntVar(&o.Machines, "vm", 0, "how many of the hosts, starting with the first, are virtual machines (see: quorate lab -h)")
	f.StringVar(&o.IP, "ip", "4", "the hosts' IP families: 4, 6 or dual")
	f.BoolVar(&o.Cloud, "cloud", false, "set up the virtual machines like cloud instances: cloud-init, netplan, systemd-resolved, ufw, sudo")
	f.StringVar(&o.CloudImage, "cloud-image", "", "boot the virtual machines from this file, a distribution's cloud image")
	f.BoolVar(&o.SELinux, "selinux", false, "give the virtual machines SELinux, firewalld and NetworkManager")
	f.StringSliceVar(&o.Packages, "packages", nil, "more Debian packages to install on all hosts")
	f.StringVar(&o.Dir, "dir", "", "the directory for the cluster file and its key (default: the current directory)")
	return withForm(cmd, func(f form, args []string) error {
		if o.Name = args[0]; !noStore {
			o.Seed = labSeed()
		}
		o.Progress = func(line string) { fmt.Fprintln(cmd.ErrOrStderr(), line) }
		if o.Seed != "" {
			if err := os.MkdirAll(o.Seed, 0o755); err != nil {
				return fmt.Errorf("create the artifact store: %w", err)
			}
		}
		up := lab.Up
		if quick || like.file != "" {
			up = func(_ context.Context, o lab.Options) (*lab.Lab, error) { return upQuickly(cmd, o, &like) }
		}
		l, err := up(cmd.Context(), o)
		if err != nil {
			return err
		}
		return f.print(cmd, l.File+"\n", "lab", labDoc{Name: l.Name, File: l.File})
	})
}

func labList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Example: "  quorate lab list",
		Short: "Show all labs and their hosts",
		Args:  cobra.NoArgs,
	}
	return withForm(cmd, func(f form, _ []string) error {
		labs, err := lab.List()
		if err != nil {
			return err
		}
		var text plain.Table
		doc := labsDoc{Hosts: []labHostDoc{}, Broken: []string{}}
		text.Row("HOST\tADDRESS\tROLE\tSTATE")
		for _, l := range labs {
			all, err := l.Status(cmd.Context())
			if err != nil {
				fmt.Fprintf(&text, "%s\t%s\t\t%s or broken; quorate lab clean\n", l.Name, l.Prefix(), l.Phase)
				doc.Broken = append(doc.Broken, l.Name)
				continue
			}
			for _, s := range all {
				fmt.Fprintf(&text, "%s/%s\t%s\t%s\t%s\n", l.Name, s.Host.Name, s.Host.Address, s.Host.Role, labState(s))
				doc.Hosts = append(doc.Hosts, labHostDoc{Lab: l.Name, Host: s.Host.Name, Address: s.Host.Address.String(), Role: s.Host.Role,
					Machine: s.Host.Machine, Running: s.Running, Cut: s.Cut, CutPorts: append([]int{}, s.Ports...)})
			}
		}
		return f.print(cmd, text.String(), "labs", doc)
	})
}

func labState(s lab.Status) string {
	state := "off"
	if s.Running {
		state = "running"
	}
	if s.Host.Machine {
		state += ", virtual machine"
	}
	if s.Cut {
		state += ", cut off"
	}
	if n := len(s.Ports); n > 0 {
		state += fmt.Sprintf(", %d ports cut off, starting at %d", n, s.Ports[0])
	}
	return state
}

func labDown() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "down NAME... | --all", Example: "  quorate lab down demo",
		Short: "Remove labs and everything they added to this machine",
		RunE: func(cmd *cobra.Command, names []string) error {
			if all == (len(names) > 0) {
				return usageError{errors.New("specify the labs to remove, or pass --all")}
			}
			if all {
				labs, err := lab.List()
				if err != nil {
					return err
				}
				for _, l := range labs {
					names = append(names, l.Name)
				}
			}
			for _, name := range names {
				if err := lab.Down(cmd.Context(), name); err != nil {
					return err
				}
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "remove every lab")
	return reportsDone(cmd)
}

func labClean() *cobra.Command {
	cmd := &cobra.Command{
		Use: "clean", Example: "  quorate lab clean",
		Short: "Remove what killed commands and reboots left behind",
		Args:  cobra.NoArgs,
	}
	return withForm(cmd, func(f form, _ []string) error {
		removed, err := lab.Clean(cmd.Context())
		text := ""
		for _, what := range removed {
			text += "removed " + what + "\n"
		}
		return errors.Join(err, f.print(cmd, text, "cleaned", cleanedDoc{append([]string{}, removed...)}))
	})
}

func labSSH(in *string) *cobra.Command {
	return onLabHost(in, &cobra.Command{
		Use: "ssh HOST [-- COMMAND...]", Example: "  quorate lab ssh demo/cp1",
		Short: "Log in to a host over SSH",
		Args:  cobra.MinimumNArgs(1),
	}, func(_ *cobra.Command, l *lab.Lab, host string, args []string) error { return l.SSH(host, args...) })
}

func labExec(in *string) *cobra.Command {
	return onLabHost(in, &cobra.Command{
		Use: "exec HOST -- COMMAND...", Example: "  quorate lab exec demo/cp1 -- systemctl status etcd",
		Short: "Run a command on a host, even one that is cut off",
		Args:  cobra.MinimumNArgs(2),
	}, func(cmd *cobra.Command, l *lab.Lab, host string, args []string) error {
		return l.Exec(cmd.Context(), host, args, cmd.InOrStdin(), unfiltered(cmd.OutOrStdout()), unfiltered(cmd.ErrOrStderr()))
	})
}

// labPower returns a command that performs one action on one host.
func labPower(use, short string, in *string, do func(*lab.Lab, context.Context, string) error) *cobra.Command {
	return reportsDone(onLabHost(in, &cobra.Command{
		Use: use, Short: short, Example: "  quorate lab " + strings.Fields(use)[0] + " demo/cp1",
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, l *lab.Lab, host string, _ []string) error { return do(l, cmd.Context(), host) }))
}

func labHang(in *string) *cobra.Command {
	return reportsDone(onLabHost(in, &cobra.Command{
		Use: "hang HOST [SERVICE]", Example: "  quorate lab hang demo/cp1 etcd",
		Short: "Freeze a service's processes (SIGSTOP), or an entire virtual machine",
		Args:  cobra.RangeArgs(1, 2),
	}, func(cmd *cobra.Command, l *lab.Lab, host string, args []string) error {
		return l.Hang(cmd.Context(), host, strings.Join(args, ""))
	}))
}

// onLabHost sets the run function of a command whose first argument is a host. do gets the remaining arguments.
func onLabHost(in *string, cmd *cobra.Command, do func(cmd *cobra.Command, l *lab.Lab, host string, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		l, host, err := labHost(*in, args[0])
		if err != nil {
			return err
		}
		return do(cmd, l, host, args[1:])
	}
	return cmd
}

// labHost resolves NAME/cp1, or just cp1 if the lab is unambiguous, to a lab and a host name.
func labHost(in, arg string) (*lab.Lab, string, error) {
	name, host, ok := strings.Cut(arg, "/")
	if !ok {
		name, host = in, arg
	}
	if name == "" {
		labs, err := lab.List()
		if err != nil {
			return nil, "", err
		}
		if len(labs) != 1 {
			return nil, "", usageError{fmt.Errorf("host %s: there are %d labs; choose one: NAME/%s or --lab NAME", host, len(labs), host)}
		}
		name = labs[0].Name
	}
	l, err := lab.Open(name)
	return l, host, err
}
