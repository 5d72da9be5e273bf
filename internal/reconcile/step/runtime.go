package step

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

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
	_, err := remote.ShDetached(ctx, e, "check the container runtime", "runtime", of.Layout.Script(runtimeText),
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
