package change

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/kubeletconfig"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed kubelet.sh
var kubeletScript string

// KubeletSettings restarts an adopted kubelet with the settings in the cluster file. Unless it stays up and its node works as before,
// the host restores the old ones, even if quorate is killed.
func KubeletSettings(ctx context.Context, e remote.Env) error {
	const name = "kubelet-settings"
	at := e.Goal.Layout
	script := at.Script(kubeletTrial(e.Have.Hosts[e.ID()].KubeletSettings) + kubeletScript)
	if e.Have.Hosts[e.ID()].KubeletSettings.Unverified { // nobody is judging that trial any more
		if err := signalTrial(ctx, e, reject); err != nil {
			return err
		}
	}
	if _, err := remote.ShDetached(ctx, e, "finish an earlier change to the kubelet", name, script); err != nil {
		return remote.WithStderr(err)
	}
	files, err := editedKubeletFiles(ctx, e)
	if err != nil {
		return err
	}
	var staged []host.File
	var paths []string
	for _, f := range append([]edit.File{{Path: at.Own.KubeletEdited(), Text: strings.Join(e.Goal.KubeletFields, "\n") + "\n"}}, files...) {
		staged = append(staged, host.File{Path: path.Join(at.Own.Stage, name, f.Path), Content: []byte(f.Text), Mode: 0o600, Secret: true,
			NoBackup: true})
		paths = append(paths, f.Path)
	}
	if _, err := e.Host.WriteFiles(ctx, staged); err != nil {
		return err
	}
	kept, err := tryOnNode(ctx, e, func() (string, error) {
		return remote.ShDetached(ctx, e, "change the kubelet's settings", name, script, paths...)
	})
	if err != nil {
		return err
	}
	for _, f := range files {
		e.Keep(f.Path, kept+f.Path)
	}
	return nil
}

// kubeletTrial sets how many seconds the kubelet must stay up. For untried settings, that is longer than the 50 s after which a node whose
// kubelet does not report is no longer Ready. For others, it allows for a round of evictions and a status update, each due every 10 s.
func kubeletTrial(s model.KubeletSettings) string {
	if s.Tried {
		return "trial=25\n"
	}
	return "trial=60\n"
}

// editedKubeletFiles returns the files that have to change, with their new contents.
func editedKubeletFiles(ctx context.Context, e remote.Env) ([]edit.File, error) {
	service := e.Goal.Layout.Service(model.Kubelet)
	unit, err := remote.ReadUnit(ctx, e.Host, service, model.Kubelet)
	if err != nil {
		return nil, err
	}
	if path.Base(unit.Binary()) != model.Kubelet.String() {
		return nil, fmt.Errorf("%w: %s starts %s; change it to start kubelet directly, then apply again", remote.ErrBlocked, service,
			unit.Binary())
	}
	old, err := readKubeletConfig(ctx, e, unit.ResolvedFlags())
	if err != nil {
		return nil, err
	}
	files, flags, err := kubeletconfig.For(e.Goal.File, string(e.ID()), e.Goal.KubeletFields).Edit(old, unit.Flags())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", remote.ErrBlocked, err)
	}
	edited, err := withKubeletFlags(unit, flags)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", remote.ErrBlocked, err)
	}
	return lists.Without(append(files, edited.Files()...), append(old, unit.Files()...)), nil
}

// readKubeletConfig returns a kubelet's configuration file and then its drop-ins, or nothing if it has no configuration file.
func readKubeletConfig(ctx context.Context, e remote.Env, flags edit.Flags) (files []edit.File, err error) {
	if flags.One("config") == "" {
		return nil, nil
	}
	paths, err := remote.Sh(ctx, e, "list the kubelet's configuration files",
		`echo "$1"; [ -z "$2" ] || find "${2%/}/" -name '*.conf' ! -type d | LC_ALL=C sort`, flags.One("config"), flags.One("config-dir"))
	if err != nil {
		return nil, err
	}
	for p := range strings.SplitSeq(paths, "\n") {
		text, err := e.Host.ReadFile(ctx, p)
		if err != nil {
			return nil, err
		}
		files = append(files, edit.File{Path: p, Text: string(text)})
	}
	return files, nil
}

var kubeadmArguments = regexp.MustCompile(`(?m)^KUBELET_KUBEADM_ARGS="`)

// withKubeletFlags changes flags where they are set. It adds new ones to kubeadm's variable if the unit uses that, because a package
// upgrade would overwrite the unit's own files.
func withKubeletFlags(unit remote.Unit, flags map[string]spec.Values) (edit.Unit, error) {
	names, added := slices.Sorted(maps.Keys(flags)), ""
	for _, name := range names {
		if len(flags[name]) > 0 && !unit.Flags().Has(name) {
			added += "--" + name + "=0 " // Set gives it its values
		}
	}
	written := unit.Written
	written.Env = lists.Map(written.Env, func(f edit.File) edit.File {
		return edit.File{Path: f.Path, Text: kubeadmArguments.ReplaceAllString(f.Text, "${0}"+added)}
	})
	edited, err := written.Unit(unit.BinaryName)
	if err == nil && edited.Flags().Equal(unit.Flags()) {
		edited = unit.Unit
	}
	for _, name := range names {
		if err == nil {
			edited, err = edited.Set(name, flags[name]...)
		}
	}
	return edited, err
}
