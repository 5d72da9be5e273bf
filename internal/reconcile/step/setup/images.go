package setup

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// Images imports the container images that a node needs into its runtime.
type Images struct {
	precond.Host
	present model.Set[string]
	unknown string // why it is unknown which images are present; "" if that is known
}

// NewImages returns the step for the images that a host lacks.
func NewImages(have *model.Host, at precond.Host) Images {
	s := Images{Host: at, present: have.Images.Or(model.Set[string]{})}
	if !have.Images.Known() {
		s.unknown = have.Images.Why()
	}
	return s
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
	if u := s.Want.UnusableImage; u.NeededBy(c.Hosts[s.ID]) && s.Reach(c) == nil {
		return s.Refuse(c, model.Problem{What: u.Problem, Fix: u.Fix})
	}
	return cmp.Or(s.Prepared(c), precond.ContainerdRuns(c.Hosts[s.ID]), s.AfterAPI(c))
}

func (s Images) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Images = s.Want.Images })
}

func (s Images) Interim(*model.Cluster) {}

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
	_, err = remote.ShDetached(ctx, e, "import images", "images", e.Goal.Layout.Script(service.Runtime+importText), where[f.Name])
	return err
}

//go:embed import.sh
var importText string

//go:embed runtime.sh
var runtimeText string

//go:embed crioimages.sh
var crioImagesText string

// checkRuntime never changes the runtime, so the operator must fix anything that is incompatible with the kubelet.
func checkRuntime(ctx context.Context, e remote.Env, h *goal.Host) error {
	of := h.Inputs
	if !of.OwnRuntime || h.Origin.Found() { // an adopted kubelet already works with it
		return nil
	}
	bridged := ""
	if e.Goal.Bridged() {
		bridged = "yes"
	}
	_, err := remote.ShDetached(ctx, e, "check the container runtime", "runtime", of.Layout.Script(service.Runtime+runtimeText),
		of.ImagePause, bridged, strings.Join(e.Goal.CNIPlugins(), " "))
	return remote.WithStderr(err)
}

// lacks returns the images that the host is not known to have.
func (s Images) lacks(e remote.Env, wanted []string) []string {
	have := e.Have.Hosts[s.ID].Images.Or(model.Set[string]{})
	return slices.DeleteFunc(slices.Clone(wanted), have.Has)
}

// pull makes the host pull its missing images from the registry in the cluster file.
func (s Images) pull(ctx context.Context, e remote.Env, h *goal.Host) error {
	for _, image := range s.lacks(e, h.Images) {
		if _, err := remote.ShDetached(ctx, e, "crictl pull", "images", `"$1" -r "$2" -i "$2" pull "$3" >/dev/null`,
			e.Goal.Layout.Binary("crictl"), h.Inputs.Layout.Containerd.Endpoint(), image); err != nil {
			return fmt.Errorf("pull %s (spec.imageRepository): %w", image, err)
		}
	}
	return nil
}
