package step

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// System applies the host's system settings: kernel modules, sysctls, host names and directories.
type System struct {
	on
	origin model.Origin
	wrong  string // which setting has drifted, if that is known
}

func (s System) About() plan.About {
	title, why := "apply system settings", cmp.Or(s.wrong, "kernel modules, sysctls, cluster host names")
	if s.origin.Found() {
		title, why = "add the cluster's host names to "+goal.HostsPath, ""
	}
	return plan.About{Kind: "system", Host: s.ID, Title: title, Why: why}
}

func (s System) Need(c model.Cluster) error {
	return cmp.Or(s.Reach(c), s.Equipped(c), s.ExternalWorks(c), s.NameReady(c))
}

func (s System) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.System, h.Clean = s.Want.System, model.Is(false) // it includes the marker file
		if h.Marked.Known() {
			marked(h)
		}
		s.renamed(*c, h)
	})
}

func (s System) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.System = model.Unknown[model.Installed]("being changed") })
}

// Binaries installs the binaries on the host.
type Binaries struct {
	on
	why string
}

func (s Binaries) About() plan.About {
	return plan.About{Kind: "binaries", Host: s.ID, Title: "install binaries", Why: s.why, Limit: plan.DownloadLimit}
}

func (s Binaries) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if h := c.Hosts[s.ID]; !model.Same(h.System, s.Want.System) && !s.Repoints(c, &h) {
		return errors.New("its system settings are not applied yet")
	}
	return nil
}

func (s Binaries) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Binaries = s.Want.Binaries })
}

func (s Binaries) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Binaries = model.Unknown[string]("being installed") })
}

// Images imports the container images that a node needs into its runtime.
type Images struct {
	on
	present model.Set[string]
	unknown string // why it is unknown which images are present; "" if that is known
}

func (s Images) About() plan.About {
	why := model.SetOf(lists.Without(s.Want.Images.Or(model.Set[string]{}).List(), s.present.List())...).String()
	if s.unknown != "" {
		why += "; could not determine which are present: " + s.unknown
	}
	title := "import images"
	if s.Want.ImageSource != "" {
		title, why = "pull images", why+"; "+s.Want.ImageSource
	}
	return plan.About{Kind: "images", Host: s.ID, Title: title, Why: why, Limit: plan.DownloadLimit}
}

func (s Images) Need(c model.Cluster) error {
	return cmp.Or(s.Prepared(c), precond.ContainerdRuns(c.Hosts[s.ID]), s.AfterAPI(c))
}

func (s Images) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Images = s.Want.Images })
}

func (s Images) Interim(*model.Cluster) {}

// settingsScript applies the settings now, and makes sure that they survive a reboot. A file that is read after quorate's, as hardening
// guides often add, would otherwise override them.
const settingsScript = `for m; do case $m in *.*) ;; *) modprobe -q "$m" 2>/dev/null || true ;; esac; done
sysctl -q -p $AT_SYSCTLS
last=
for f in "${AT_SYSCTLS%/*}"/*.conf; do
	case $f in $AT_SYSCTLS) last=own ;; $AT_SYSCTLS_LAST) ;; *)
		for k; do case $k in *.*) [ -z "$last" ] || ! grep -qs "^[^#;]*${k##*.}" "$f" || last=$f ;; esac; done ;;
	esac
done
case $last in /*) cp -p $AT_SYSCTLS $AT_SYSCTLS_LAST ;; esac`

// namesScript makes systemd load the unit that restores the cluster's host names, or removes that unit once there are none.
const namesScript = `grep -q '^# BEGIN quorate' /etc/hosts || rm -f $AT_NAMES_HOOK $AT_NAMES_UNIT $AT_NAMES
systemctl daemon-reload`

func (s System) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	if h.Origin.Found() {
		return s.names(ctx, e, h)
	}
	return s.settings(ctx, e, h)
}

// enter writes the host's system files and the extra ones in more, and returns the previous content of its hosts file.
func (s System) enter(ctx context.Context, e remote.Env, h *goal.Host, more []host.File) (string, error) {
	old, err := e.Host.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return "", err
	}
	names := host.File{Path: goal.HostsPath, Content: []byte(topology.MergeHosts(string(old), h.System.HostsBlock)), Mode: 0o644}
	if err = remote.Write(ctx, e, slices.Concat(h.System.Files, []host.File{names}, more)); err == nil && h.System.CloudInit {
		_, err = remote.Sh(ctx, e, "reload systemd", e.Goal.Layout.Script(namesScript))
	}
	return string(old), err
}

// names writes only the host names and the marker files, on an adopted host.
func (s System) names(ctx context.Context, e remote.Env, h *goal.Host) error {
	_, err := s.enter(ctx, e, h, marks(e))
	return err
}

// settings applies all system settings.
func (s System) settings(ctx context.Context, e remote.Env, h *goal.Host) error {
	carried, err := sibling.FilesToJoin(ctx, e, h)
	if err != nil {
		return err
	}
	old, err := s.enter(ctx, e, h, carried)
	if err != nil {
		return err
	}
	if err := s.restartProxy(ctx, e, old, h.System.HostsBlock); err != nil {
		return err
	}
	sibling.ReportCopied(e, carried)
	// modprobe may fail for a module that is built in, or was loaded by a container's host. What matters is that its sysctls exist.
	_, err = remote.Sh(ctx, e, "apply the kernel settings", e.Goal.Layout.Script(settingsScript),
		slices.Concat(h.System.Modules, slices.Sorted(maps.Keys(h.System.Sysctls)))...)
	return err
}

func (s Binaries) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	switch of := e.Goal.Layout.Origins; {
	case of.Cloned(model.Kubelet):
		return s.alike(ctx, e, h)
	case of.AdoptedKubeadm():
		return s.withPlugins(ctx, e, h)
	}
	return s.install(ctx, e, h)
}

// install places the binaries in the host's store, and links to them.
func (s Binaries) install(ctx context.Context, e remote.Env, h *goal.Host) error {
	paths := slices.Sorted(maps.Keys(h.Binaries))
	where, err := remote.Place(ctx, e, lists.Map(paths, func(at string) artifact.File { return h.Binaries[at] }))
	if err != nil {
		return err
	}
	var args []string
	for _, at := range paths {
		name := h.Binaries[at].Name
		version := e.Goal.VersionLink(name)
		args = append(args, version, where[name], "", at, version, "")
		if _, moves := h.MovedBy(name); moves {
			args[len(args)-1] = "there" // the step that restarts its component switches it
		}
	}
	if _, err = remote.Sh(ctx, e, "link binaries", remote.LinkScript, args...); err != nil {
		return err
	}
	// Compute their digests now, while there is time, rather than in the next observation.
	_, err = remote.Sh(ctx, e, "compute checksums", e.Goal.Layout.Script(service.DigestScript+remote.LabelScript+`digests "$@" >/dev/null`),
		slices.Collect(maps.Values(where))...)
	return err
}

func (s Images) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	if err := checkRuntime(ctx, e, h); err != nil {
		return err
	}
	if e.Goal.File.Spec.ImageRepository != "" {
		return s.pull(ctx, e, h)
	}
	return s.importMissing(ctx, e, h)
}

func (s Images) imports(ctx context.Context, e remote.Env, h *goal.Host, f artifact.File, images ...string) error {
	where, err := remote.Place(ctx, e, []artifact.File{f})
	if err != nil {
		return err
	}
	if at := h.Inputs.Layout; at.CRIO {
		_, err = remote.ShDetached(ctx, e, "import images", "images", at.Script(crioImagesText), append([]string{where[f.Name]}, images...)...)
		return err
	}
	_, err = remote.ShDetached(ctx, e, "import images", "images", `"$1" -n k8s.io images import --local "$2" >/dev/null`,
		e.Goal.Layout.Binary("ctr"), where[f.Name])
	return err
}
