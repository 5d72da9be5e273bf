package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/localfile"
)

func initCommand() *cobra.Command {
	var name, output, kubernetes string
	var controlPlanes, workers []string
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a starter cluster file",
		Example: `  quorate init
  quorate init --name prod --control-plane 10.0.0.11,10.0.0.12,10.0.0.13 \
    --worker 10.0.0.21`,
		Args: cobra.NoArgs,
	}
	f := cmd.Flags()
	f.StringVar(&name, "name", "prod", "the cluster's name")
	f.StringVarP(&output, "file", "f", "cluster.yaml", "the cluster file to write; - is stdout")
	f.StringVar(&kubernetes, "kubernetes", release.Default, "the Kubernetes version; 1.35 means the newest known patch of 1.35")
	f.StringSliceVar(&controlPlanes, "control-plane", nil, "addresses of control plane nodes")
	f.StringSliceVar(&workers, "worker", nil, "addresses of workers")
	return withForm(cmd, func(f form, _ []string) error {
		hosts := starterHosts(controlPlanes, workers)
		data := spec.InitVersion(name, kubernetes, hosts...)
		file, warnings, err := spec.Parse(output, data)
		open := unfilled(err)
		if err != nil && open == nil {
			return fmt.Errorf("nothing was written because the file would not be valid:\n%w", err)
		}
		if output == "-" { // here - means stdout, whereas other commands read stdin
			_, err := cmd.OutOrStdout().Write(data)
			return err
		}
		if err := writeNew(output, data); err != nil {
			return err
		}
		if open != nil {
			doc := fileDoc{Path: output, Cluster: name, Hosts: len(hosts), Warnings: []string{}, Issues: open}
			return f.print(cmd, fmt.Sprintf("wrote %s\nnext: replace %s with the hosts' addresses, then run: quorate plan -f %s\n%v\n",
				output, toFill, output, err), "file", doc)
		}
		warn(cmd, warnings)
		return f.print(cmd, fmt.Sprintf("wrote %s\nnext: edit it, then run: quorate plan -f %s\n", output, output), "file",
			fileDocOf(output, file, warnings))
	})
}

// reader parses a cluster file. It is spec.LoadBytes for a command that connects to hosts, and spec.Check for one that does not.
type reader func(name string, data []byte) (*spec.Cluster, []spec.Warning, error)

// read loads the cluster file, from stdin when its name is "-".
func (t *target) read(cmd *cobra.Command, by reader) (*spec.Cluster, []spec.Warning, error) {
	var data []byte
	var err error
	name := t.file
	if t.file == "-" {
		name = "stdin"
		if data, err = localfile.ReadStream(cmd.Context(), name, cmd.InOrStdin(), spec.MaxFile); err != nil {
			err = fmt.Errorf("read cluster file: %w", err)
		}
	} else if data = t.text; data == nil {
		data, err = spec.ReadFile(t.file)
	}
	if err != nil {
		return nil, nil, usageError{err}
	}
	t.sum, t.place = host.Sum(data), func(path string) string { return spec.Place(name, data, path) }
	file, warnings, err := by(name, data)
	if err != nil {
		return nil, nil, usageError{err}
	}
	return file, warnings, nil
}

// warn prints the first 20 warnings about a cluster file.
func warn(cmd *cobra.Command, warnings []spec.Warning) {
	const most = 20
	for _, w := range warnings[:min(len(warnings), most)] {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", w)
	}
	if n := len(warnings) - most; n > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %d more\n", n)
	}
}

func validateCommand() *cobra.Command {
	var t target
	cmd := &cobra.Command{
		Use:   "validate",
		Short: "Check the cluster file without connecting to any host",
		Long: `Read the cluster file and report each error with its location. Exits
with 0 if the file is valid and with 2 if it is not. The keys and passwords that the file
refers to do not need to be on this machine.`,
		Example: "  quorate validate -f prod.yaml",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().StringVarP(&t.file, "file", "f", "cluster.yaml", "the cluster file; - is stdin")
	return withForm(cmd, func(f form, _ []string) error {
		file, warnings, err := t.read(cmd, spec.CheckStrictly)
		if err != nil {
			return err
		}
		warn(cmd, warnings)
		return f.print(cmd, fmt.Sprintf("%s is valid: cluster %s, %d hosts\n", t.file, file.Metadata.Name, len(file.Spec.Hosts)), "file",
			fileDocOf(t.file, file, warnings))
	})
}

func fileDocOf(path string, file *spec.Cluster, warnings []spec.Warning) fileDoc {
	d := fileDoc{Path: path, Cluster: file.Metadata.Name, Hosts: len(file.Spec.Hosts), Warnings: []string{}, Issues: warnings}
	for _, w := range warnings {
		d.Warnings = append(d.Warnings, w.String())
	}
	return d
}

func schemaCommand() *cobra.Command {
	return &cobra.Command{
		Use: "schema", Example: "  quorate schema > cluster.schema.json",
		Short: "Print the JSON Schema of the cluster file, for editors",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			schema, err := spec.Schema()
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(schema)
			return err
		},
	}
}

// toFill is the placeholder in a new file for an address that the user has to supply.
const toFill = "IP-ADDRESS"

// unfilled returns the positions of toFill if nothing else is wrong with a new file, and otherwise nil.
func unfilled(err error) (places []spec.Warning) {
	invalid, is := errors.AsType[*spec.Invalid](err)
	if !is {
		return nil
	}
	for _, i := range invalid.Issues {
		if !strings.HasSuffix(i.Path, ".internalAddress") {
			return nil
		}
		places = append(places, spec.Warning{Kind: spec.Absent, Issue: i})
	}
	return places
}

// starterHosts names hosts cp1, cp2, … and w1, w2, … in the order given.
func starterHosts(controlPlanes, workers []string) []spec.Host {
	var hosts []spec.Host
	add := func(prefix, role string, addresses []string) {
		for i, a := range strings.Fields(strings.Join(addresses, " ")) {
			h := spec.Host{Name: fmt.Sprintf("%s%d", prefix, i+1), Address: a, Roles: []string{role}}
			ip, _ := netip.ParseAddr(strings.Trim(a, "[]"))
			if !ip.IsGlobalUnicast() && strings.Trim(a, "0123456789./:@") != "" { // a DNS name, but the cluster needs an IP address
				h.InternalAddress = toFill
			}
			hosts = append(hosts, h)
		}
	}
	add("cp", spec.RoleControlPlane, controlPlanes)
	add("w", spec.RoleWorker, workers)
	return hosts
}

// writeNew writes a cluster file that must not exist yet.
func writeNew(path string, data []byte) error {
	err := createFile(path, data, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("write %s: the file exists and was left unchanged; next: choose another name with --file, or move %s away", path,
			filepath.Base(path))
	}
	if err != nil {
		return fmt.Errorf("write cluster file: %w", err)
	}
	return nil
}

// createFile fails with fs.ErrExist rather than replace a file.
func createFile(path string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		os.Remove(path) // do not leave a partial file
	}
	return err
}
