package setup

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

//go:embed pull.sh
var pullScript string

var pullText = service.Runtime + pullScript

// importMissing gives a node the images that it lacks and no others. Those with the cluster's own names are pulled if possible.
func (s Images) importMissing(ctx context.Context, e remote.Env, h *goal.Host) error {
	missing := s.lacks(e, h.Images)
	if s.Want.ImageSource != "" {
		var err error
		if missing, err = s.tryPulls(ctx, e, h, missing); err != nil {
			return err
		}
	}
	if u := h.UnusableProxyImage(); slices.Contains(missing, u.Name) {
		return fmt.Errorf("%s; pull the image on %s; or %s", u.Problem, s.ID, u.Fix)
	}
	if rest := lists.Without(missing, e.Goal.Artifacts.PluginImages); len(rest) < len(missing) { // a network plugin's come as one set
		if err := s.imports(ctx, e, h, h.Built.PluginImages, lists.Without(missing, rest)...); err != nil {
			return err
		}
		missing = rest
	}
	if len(h.Built.Single) > 0 {
		return s.oneByOne(ctx, e, h, missing)
	}
	for _, set := range h.Built.ImagesFor(h.Node) {
		images, err := missing, error(nil)
		if h.Built.Subset != nil {
			set, images, err = h.Built.Subset(ctx, set, missing)
		}
		if err == nil && len(images) > 0 {
			err = s.imports(ctx, e, h, set, images...)
		}
		if err != nil {
			return err
		}
		missing = lists.Without(missing, images)
	}
	return nil
}

// oneByOne imports images under the cluster's own names.
func (s Images) oneByOne(ctx context.Context, e remote.Env, h *goal.Host, missing []string) error {
	for _, image := range missing {
		f, ok := h.Built.Single[image]
		if !ok {
			return fmt.Errorf("%s needs the image %s, which quorate did not prepare for this run; apply again", s.ID, image)
		}
		if s.Want.ImageSource != "" {
			e.Say("%s: importing quorate's copy of %s", s.ID, image)
		}
		if err := s.imports(ctx, e, h, f, image); err != nil {
			return err
		}
	}
	return nil
}

// tryPulls returns the images that the node could not pull. A repository that fails is not tried again, unless it merely lacks an image.
func (s Images) tryPulls(ctx context.Context, e remote.Env, h *goal.Host, images []string) (missing []string, err error) {
	failed := map[string]string{}
	seconds := func(d time.Duration) string { return strconv.Itoa(max(1, int(limits.Stretch(d).Seconds()))) }
	for _, image := range images {
		why, skip := failed[path.Dir(image)]
		if !skip {
			out, err := host.Output(ctx, e.Host, host.Script{What: "pull " + image, Text: h.Inputs.Layout.Script(pullText), Unit: "images",
				Args:  []string{image, seconds(limits.PullStart), seconds(limits.Stall), seconds(limits.WholePull)},
				Extra: limits.WholePull})
			limits.Progressed(ctx)
			if err != nil {
				return nil, err
			}
			if why = pullError(out); why == "pulled" {
				e.Say("%s: pulled %s", s.ID, image)
				continue
			}
			if !strings.Contains(why, "not found") && !strings.Contains(why, "manifest unknown") {
				failed[path.Dir(image)] = "not tried after the failure of " + image
			}
		}
		e.Say("%s: did not pull %s: %s", s.ID, image, why)
		missing = append(missing, image)
	}
	return missing, nil
}

// pullError shortens crictl's message, which repeats the image's name several times, to its cause.
func pullError(out string) string {
	parts := strings.Split(strings.Trim(plain.Line(strings.TrimSpace(out)), `" `), `": `)
	return strings.ReplaceAll(parts[len(parts)-1], `\"`, `"`)
}
