package step

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/goal"
	"quorate.dev/quorate/internal/host"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/plan"
	"quorate.dev/quorate/internal/topology"
	"quorate.dev/quorate/internal/workload"
)

// System makes the host's settings: kernel modules, sysctls, names, folders.
type System struct {
	on
	found bool   // others have made all other settings
	wrong string // which setting is not as it was made; "": nothing is known of one
}

func (s System) About() plan.About {
	if s.found {
		return plan.About{Kind: "system", Host: s.ID, Title: "enter the cluster's names into " + goal.HostsPath}
	}
	return plan.About{Kind: "system", Host: s.ID, Title: "apply system settings",
		Why: cmp.Or(s.wrong, "kernel modules, sysctls, names of the cluster")}
}

func (s System) Need(c model.Cluster) error {
	if err := s.reach(c); err != nil {
		return err
	}
	if err := s.equipped(c); err != nil {
		return err
	}
	if err := s.outsideLeads(c); err != nil {
		return err
	}
	return s.nameReady(c)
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
	if err := s.reach(c); err != nil {
		return err
	}
	if h := c.Hosts[s.ID]; !model.Same(h.System, s.Want.System) && !s.repoints(c, &h) {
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
	unknown string // why it is not known which are there; "": it is
}

func (s Images) About() plan.About {
	why := s.Want.Images.Or(model.Set[string]{}).String()
	if s.unknown != "" {
		why += "; which are there is not known: " + s.unknown
	}
	return plan.About{Kind: "images", Host: s.ID, Title: "import images", Why: why, Limit: plan.DownloadLimit}
}

func (s Images) Need(c model.Cluster) error {
	if err := s.prepared(c); err != nil {
		return err
	}
	if err := containerdRuns(c.Hosts[s.ID]); err != nil {
		return err
	}
	return s.afterAPI(c)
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
	var carried []host.File
	if !h.Found {
		if carried, err = s.carried(ctx, e, h); err != nil {
			return err
		}
	}
	old, err := e.Host.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return err
	}
	files := append(slices.Clone(h.System.Files), host.File{Path: goal.HostsPath,
		Content: []byte(topology.MergeHosts(string(old), h.System.HostsBlock)), Mode: 0o644})
	if h.Found {
		files = append(files, s.marks(e)...)
	}
	if err := write(ctx, e, append(files, carried...)); err != nil {
		return err
	}
	if h.System.CloudInit {
		if _, err := sh(ctx, e, "", e.Goal.Layout.Script(namesScript)); err != nil {
			return err
		}
	}
	if h.Found { // others have made all other settings
		return nil
	}
	if err := s.restartProxy(ctx, e, string(old), h.System.HostsBlock); err != nil {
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
	if e.Goal.Layout.Handmade {
		return s.alike(ctx, e)
	}
	var files []artifact.File
	paths := slices.Sorted(maps.Keys(h.Programs))
	for _, at := range paths {
		files = append(files, h.Programs[at])
	}
	where, err := place(ctx, e, files)
	if err != nil {
		return err
	}
	var args []string
	for _, at := range paths {
		name := h.Programs[at].Name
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
	_, err = sh(ctx, e, "", e.Goal.Layout.Script(workload.DigestScript+labelScript+`digests "$@" >/dev/null`),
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
	if err := s.ownRuntime(ctx, e, h.Scene); err != nil {
		return err
	}
	if e.Goal.File.Spec.ImageRepository != "" {
		return s.pull(ctx, e, h)
	}
	f := e.Goal.Artifacts.Images
	where, err := place(ctx, e, []artifact.File{f})
	if err != nil {
		return err
	}
	if at := h.Scene.Layout; at.CRIO {
		_, err = sh(ctx, e, "images", at.Script(crioImagesText), append([]string{where[f.Name]}, s.lacks(e, h.Images)...)...)
		return err
	}
	_, err = sh(ctx, e, "images", `"$1" -n k8s.io images import --local "$2" >/dev/null`, e.Goal.Layout.Program("ctr"), where[f.Name])
	return err
}
