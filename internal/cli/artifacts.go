package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/plain"
)

// artifactsCommand returns `quorate artifacts`, which manages the binaries and images on this machine.
func artifactsCommand() *cobra.Command {
	return group(&cobra.Command{
		Use: "artifacts", Example: "  quorate artifacts list",
		Short: "Build or download a cluster's binaries and images ahead of time",
	}, artifactsBuild(), artifactsBundle(), artifactsChecksums(), artifactsList(), artifactsVerify())
}

// wanted selects the artifacts that a command works on: those of a cluster file, or of a Kubernetes version.
type wanted struct {
	target     target
	kubernetes string
	source     string
	archs      []string
	test       bool
	noMetrics  bool
	from       release.Target // the running versions, to include each intermediate version of an upgrade
}

func (a *wanted) flags(cmd *cobra.Command) {
	a.versionFlags(cmd)
	cmd.Flags().StringVar(&a.source, "source", "auto", "where the artifacts come from: auto | debian | modules | upstream")
	cmd.Flags().StringVar(&a.from.Kubernetes, "from", "", "the running Kubernetes version: also fetch every intermediate version of "+
		"the upgrade")
	cmd.Flags().StringVar(&a.from.Etcd, "from-etcd", "", "the running etcd version (default: the one that matches --from)")
	cmd.Flags().BoolVar(&a.test, "test-image", false, "also include "+artifact.TestImage+", a small web server for tests")
	cmd.Flags().BoolVar(&a.noMetrics, "skip-metrics-server", false, "without a cluster file: leave out the optional metrics-server")
}

func (a *wanted) versionFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVarP(&a.target.file, "file", "f", "cluster.yaml", "take versions, source, mirrors and checksums from this cluster "+
		"file, if it exists")
	f.StringVar(&a.kubernetes, "kubernetes-version", artifact.DefaultKubernetes, "the Kubernetes version, which determines the other "+
		"versions; quickest: whichever this machine can get fastest")
	f.StringSliceVar(&a.archs, "arch", nil, "amd64, arm64, or both separated by a comma (default: those of the file's hosts, or amd64)")
	cmd.MarkFlagsMutuallyExclusive("file", "kubernetes-version")
}

// read returns the cluster file and its versions. The file is empty if a Kubernetes version was given, or if the default file does not
// exist.
func (a *wanted) read(cmd *cobra.Command) (file *spec.Cluster, v artifact.Versions, err error) {
	file, kubernetes := &spec.Cluster{}, a.kubernetes
	_, none := os.Stat(a.target.file)
	if cmd.Flags().Changed("kubernetes-version") || !cmd.Flags().Changed("file") && errors.Is(none, fs.ErrNotExist) {
		a.target.file = ""
	}
	if a.target.file != "" {
		if file, _, err = a.target.read(cmd, spec.Check); err != nil {
			return nil, v, err
		}
		kubernetes = file.Spec.Kubernetes.Version
		if !cmd.Flags().Changed("source") {
			a.source = file.Spec.Artifacts.Source
		}
	}
	if len(a.archs) == 0 {
		a.archs = strings.Fields(cmp.Or(strings.Join(file.Spec.CPUArchs(), " "), spec.AMD64))
	}
	if kubernetes == "quickest" {
		store, err := artifact.OpenStore("")
		if err != nil {
			return nil, v, err
		}
		choice, err := artifact.Quickest(cmd.Context(), store, artifact.Trust{}, nil)
		if err != nil {
			return nil, v, err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "Kubernetes %s: %s\n", choice.Version, choice.Why)
		kubernetes = choice.Version
	}
	if v, err = artifact.Resolve(kubernetes, file.Spec.VersionsToFetch(kubernetes)); err != nil {
		return nil, v, usageError{err}
	}
	return file, v, nil
}

func (a *wanted) selection(cmd *cobra.Command, file *spec.Cluster) fetch.Selection {
	return fetch.Selection{Fetcher: a.target.fetcher(cmd, file), AnyCluster: a.target.file == "", Archs: a.archs, From: a.from,
		TestImage: a.test, SkipMetricsServer: a.noMetrics, ThisMachine: cmd.Name() == "build" && !cmd.Flags().Changed("arch"),
		Warn: func(err error) { fmt.Fprintf(cmd.ErrOrStderr(), "warning: %v\n", err) }}
}

func (a *wanted) get(cmd *cobra.Command) (v artifact.Versions, files []artifact.File, err error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return v, nil, err
	}
	file, v, err := a.read(cmd)
	if err != nil {
		return v, nil, err
	}
	files, err = a.selection(cmd, file).Fetch(cmd.Context(), store, a.source, v)
	return v, files, err
}

func artifactsBuild() *cobra.Command {
	var a wanted
	cmd := &cobra.Command{
		Use: "build", Example: "  quorate artifacts build -f prod.yaml\n  quorate artifacts build --kubernetes-version v1.36.3 --source modules",
		Short: "Build or download everything a cluster needs into the store",
		Long: `Fetch the binaries and images that the cluster's hosts need, and those that undo, history,
a recovery, a restore and its rehearsal need. Run it with your cluster file, as the user and on
the machine that you would use in an emergency, and again after each upgrade.`,
		Args: cobra.NoArgs,
	}
	a.flags(cmd)
	return withForm(cmd, func(f form, _ []string) error {
		_, files, err := a.get(cmd)
		if err != nil {
			return err
		}
		text, doc := "", artifactsDoc{Files: []artifactDoc{}}
		for _, f := range files {
			text += f.Path + "\n"
			doc.Files = append(doc.Files, artifactOf(f))
		}
		return f.print(cmd, text, "artifacts", doc)
	})
}

func artifactsBundle() *cobra.Command {
	var a wanted
	var to string
	cmd := &cobra.Command{
		Use: "bundle", Example: "  quorate artifacts bundle -f prod.yaml",
		Short: "Write everything a cluster needs to one file, for a machine without internet access",
		Long: `Fetch what the cluster needs, as build does, and write it to one tar file. On another
machine, put it next to the cluster file: with source: auto, quorate finds it there under
its default name.`,
		Args: cobra.NoArgs,
	}
	a.flags(cmd)
	cmd.Flags().StringVar(&to, "to", "", "the file to write (default: quorate-VERSION-ARCH.bundle.tar in the current directory)")
	return withForm(cmd, func(f form, _ []string) error {
		v, files, err := a.get(cmd)
		if err != nil {
			return err
		}
		to = cmp.Or(to, artifact.BundleName(v, strings.Join(a.archs, "-")))
		if err := writeBundle(to, files); err != nil {
			return err
		}
		return f.print(cmd, "wrote "+to+"\n", "bundle", bundleDoc{Path: to, Files: len(files)})
	})
}

// writeBundle writes a bundle atomically.
func writeBundle(to string, files []artifact.File) error {
	store, err := artifact.OpenStore("")
	if err != nil {
		return err
	}
	return localfile.ReplaceWith(to, 0o644, func(f *os.File) error { return store.Export(f, files) })
}

func artifactsList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Example: "  quorate artifacts list",
		Short: "List the contents of the artifact store",
		Args:  cobra.NoArgs,
	}
	return withForm(cmd, func(f form, _ []string) error {
		store, err := artifact.OpenStore("")
		if err != nil {
			return err
		}
		all, err := store.List()
		if err != nil {
			return err
		}
		var text plain.Table
		doc := artifactsDoc{Files: []artifactDoc{}}
		text.Row("COMPONENT\tVERSION\tARCH\tSOURCE\tNAME\tSIZE\tSHA256")
		for _, l := range all {
			size := mib(l.Size)
			if !l.Present {
				size = "missing"
			}
			fmt.Fprintf(&text, "%s\t%s\t%s\t%s\t%s\t%s\t%.12s\n", l.Component, l.Version, l.Arch, l.Source, l.Name, size, l.SHA256)
			doc.Files = append(doc.Files, artifactDoc{Component: l.Component, Version: l.Version, Arch: l.Arch, Source: l.Source, Name: l.Name,
				Path: l.Path, Bytes: l.Size, SHA256: l.SHA256, Present: l.Present})
		}
		return f.print(cmd, text.String(), "artifacts", doc)
	})
}

func artifactsVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify", Example: "  quorate artifacts verify",
		Short: "Check every file in the store against its digest",
		Args:  cobra.NoArgs,
	}
	return withForm(cmd, func(f form, _ []string) error {
		store, err := artifact.OpenStore("")
		if err != nil {
			return err
		}
		checked, bad, err := store.Verify(cmd.Context())
		if err != nil {
			return err
		}
		text, doc := "", verificationDoc{Checked: checked, Damaged: []damageDoc{}}
		for _, d := range bad {
			text += fmt.Sprintf("%s: %s\n", d.Path, d.Why)
			doc.Damaged = append(doc.Damaged, damageDoc{d.Path, d.Why})
		}
		if len(bad) == 0 {
			text = fmt.Sprintf("%d files, all match their digests\n", checked)
		}
		if err := f.print(cmd, text, "verification", doc); err != nil {
			return err
		}
		if len(bad) > 0 {
			return reportedError{errors.New("the store is corrupt; remove the files listed above and run: quorate artifacts build")}
		}
		return nil
	})
}
