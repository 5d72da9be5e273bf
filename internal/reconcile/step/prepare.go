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
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// System makes the host's settings: kernel modules, sysctls, names, folders.
type System struct {
	on
	origin model.Origin
	wrong  string // which setting is not as it was made; "": nothing is known of one
}

func (s System) About() plan.About {
	title, why := origins[s.origin].title(s.wrong)
	return plan.About{Kind: "system", Host: s.ID, Title: title, Why: why}
}

func (s System) Need(c model.Cluster) error {
	return cmp.Or(s.Reach(c), s.Equipped(c), s.ExternalWorks(c), s.NameReady(c))
}

func (s System) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.System, h.Clean = s.Want.System, model.Is(false) // the cluster's mark is there
		if h.Marked.Known() {
			marked(h)
		}
		s.renamed(h)
	})
}

func (s System) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.System = model.Unknown[model.Installed]("being changed") })
}

// Binaries puts the programs onto the host.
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
	unknown string // why it is not known which are there; "": it is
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

// settingsScript makes settings true now and after the next boot: a file that is read later
// than quorate's own, as guides to hardening have them, would undo them then.
const settingsScript = `for m; do case $m in *.*) ;; *) modprobe -q "$m" 2>/dev/null || true ;; esac; done
sysctl -q -p $AT_SYSCTLS
last=
for f in "${AT_SYSCTLS%/*}"/*.conf; do
	case $f in $AT_SYSCTLS) last=own ;; $AT_SYSCTLS_LAST) ;; *)
		for k; do case $k in *.*) [ -z "$last" ] || ! grep -qs "^[^#;]*${k##*.}" "$f" || last=$f ;; esac; done ;;
	esac
done
case $last in /*) cp -p $AT_SYSCTLS $AT_SYSCTLS_LAST ;; esac`

// namesScript lets systemd know what keeps the cluster's names, which goes with the last of them.
const namesScript = `grep -q '^# BEGIN quorate' /etc/hosts || rm -f $AT_NAMES_HOOK $AT_NAMES_UNIT $AT_NAMES
systemctl daemon-reload`

func (s System) Do(ctx context.Context, e Env) error {
	h, err := s.goal(e)
	if err != nil {
		return err
	}
	return origins[h.Origin].settle(s, ctx, e, h)
}

// enter writes the host's files and more, and returns its hosts file as it was.
func (s System) enter(ctx context.Context, e Env, h *goal.Host, more []host.File) (string, error) {
	old, err := e.Host.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return "", err
	}
	names := host.File{Path: goal.HostsPath, Content: []byte(topology.MergeHosts(string(old), h.System.HostsBlock)), Mode: 0o644}
	if err = write(ctx, e, slices.Concat(h.System.Files, []host.File{names}, more)); err == nil && h.System.CloudInit {
		_, err = sh(ctx, e, "", e.Goal.Layout.Script(namesScript))
	}
	return string(old), err
}

// names is all that is set where others have made the other settings.
func (s System) names(ctx context.Context, e Env, h *goal.Host) error {
	_, err := s.enter(ctx, e, h, s.marks(e))
	return err
}

// settings makes all of them.
func (s System) settings(ctx context.Context, e Env, h *goal.Host) error {
	carried, err := s.carried(ctx, e, h)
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
	s.brought(e, carried)
	// A module that is built in, or loaded by the machine around a container,
	// cannot be loaded here: what counts is whether its settings are there.
	_, err = sh(ctx, e, "", e.Goal.Layout.Script(settingsScript),
		slices.Concat(h.System.Modules, slices.Sorted(maps.Keys(h.System.Sysctls)))...)
	return err
}

func (s Binaries) Do(ctx context.Context, e Env) error {
	h, err := s.goal(e)
	if err != nil {
		return err
	}
	return handsOf(e).programs(s, ctx, e, h)
}

// install brings the programs from the store, and links them.
func (s Binaries) install(ctx context.Context, e Env, h *goal.Host) error {
	paths := slices.Sorted(maps.Keys(h.Binaries))
	where, err := place(ctx, e, lists.Map(paths, func(at string) artifact.File { return h.Binaries[at] }))
	if err != nil {
		return err
	}
	var args []string
	for _, at := range paths {
		name := h.Binaries[at].Name
		version := e.Goal.VersionLink(name)
		args = append(args, version, where[name], "", at, version, "")
		if _, moves := h.MovedBy(name); moves {
			args[len(args)-1] = "there" // its own step moves it
		}
	}
	if _, err = sh(ctx, e, "", linkScript, args...); err != nil {
		return err
	}
	// They are read once now, where there is time, and not in the next look at the host.
	_, err = sh(ctx, e, "", e.Goal.Layout.Script(service.DigestScript+labelScript+`digests "$@" >/dev/null`),
		slices.Collect(maps.Values(where))...)
	return err
}

// labelScript marks files as programs where there is SELinux, under which systemd starts
// nothing with the label of /var/lib. A store that is read-only is its owner's to label.
const labelScript = `if [ -e /sys/fs/selinux/enforce ]; then for p; do [ ! -w "$p" ] || chcon -t bin_t "$p" || true; done; fi
`

// linkScript makes links, LINK TO STAYS ...: each is renamed over the old one, so that
// at no moment is there no program. One that is right stays, and so does one that
// leads to a program where STAYS is not empty.
const linkScript = `while [ $# -gt 0 ]; do
	if [ -n "$3" ] && [ -s "$1" ]; then :
	elif [ ! -L "$1" ] || [ "$(readlink "$1")" != "$2" ]; then
		[ -d "${1%/*}" ] || mkdir -p "${1%/*}"
		ln -sfn "$2" "$1.new"
		mv -fT "$1.new" "$1"
	fi
	shift 3
done`

func (s Images) Do(ctx context.Context, e Env) error {
	h, err := s.goal(e)
	if err != nil {
		return err
	}
	if err := s.ownRuntime(ctx, e, h.Inputs); err != nil {
		return err
	}
	if e.Goal.File.Spec.ImageRepository != "" {
		return s.pull(ctx, e, h)
	}
	return s.importMissing(ctx, e, h)
}

func (s Images) imports(ctx context.Context, e Env, h *goal.Host, f artifact.File, images ...string) error {
	where, err := place(ctx, e, []artifact.File{f})
	if err != nil {
		return err
	}
	if at := h.Inputs.Layout; at.CRIO {
		_, err = sh(ctx, e, "images", at.Script(crioImagesText), append([]string{where[f.Name]}, images...)...)
		return err
	}
	_, err = sh(ctx, e, "images", `"$1" -n k8s.io images import --local "$2" >/dev/null`, e.Goal.Layout.Binary("ctr"), where[f.Name])
	return err
}
