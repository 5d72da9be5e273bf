package step

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
)

//go:embed runtime.sh
var runtimeText string

//go:embed crioimages.sh
var crioImagesText string

// ownRuntime judges a container runtime that was on the host before. It stays as it
// is: what a kubelet cannot live with is its owner's to change.
func (s Images) ownRuntime(ctx context.Context, e Env, of component.Inputs) error {
	if !of.OwnRuntime || e.Goal.Host(s.ID).Origin.Found() { // one that others have set up lives with it already
		return nil
	}
	bridged := ""
	if e.Goal.Bridged() {
		bridged = "yes"
	}
	_, err := sh(ctx, e, "runtime", of.Layout.Script(runtimeText), of.ImagePause, bridged, strings.Join(e.Goal.CNIPlugins(), " "))
	return said(e.Host, "check the container runtime", err)
}

// lacks are the images that the host has not, as far as is known.
func (s Images) lacks(e Env, wanted []string) []string {
	have := e.Have.Hosts[s.ID].Images.Or(model.Set[string]{})
	return slices.DeleteFunc(slices.Clone(wanted), have.Has)
}

// pull lets the host get what it lacks from the registry that the file names.
func (s Images) pull(ctx context.Context, e Env, h *goal.Host) error {
	for _, image := range s.lacks(e, h.Images) {
		if _, err := sh(ctx, e, "images", `"$1" -r "$2" -i "$2" pull "$3" >/dev/null`, e.Goal.Layout.Binary("crictl"),
			h.Inputs.Layout.Containerd.Endpoint(), image); err != nil {
			return fmt.Errorf("pull %s (spec.imageRepository): %w", image, err)
		}
	}
	return nil
}
