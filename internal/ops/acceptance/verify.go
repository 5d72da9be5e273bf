package acceptance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/wait"
)

// settleLimit is how long a cluster may take to work again after a stage.
const settleLimit = 4 * time.Minute

// settle repeats try until it succeeds or settleLimit has passed.
func (t *Test) settle(ctx context.Context, try func(Session) error) error {
	return t.With(func(s Session) error {
		for end := time.Now().Add(settleLimit); ; {
			err := try(s)
			if err == nil || time.Now().After(end) || !wait.Sleep(ctx, 5*time.Second) {
				return err
			}
			t.Say("retrying: %v", err)
		}
	})
}

func (s Session) observe(ctx context.Context) (*observe.Observation, *kubeapi.Client, error) {
	ob, err := s.Engine.Observe(ctx)
	if err != nil {
		return nil, nil, err
	}
	api, err := s.Engine.API(ctx, ob)
	return ob, api, err
}

// mark creates a ConfigMap. Every later verify requires that it still exists if it stays, and otherwise that it is gone.
func (t *Test) mark(ctx context.Context, name string, stays bool) error {
	t.markers[name] = stays
	return t.settle(ctx, func(s Session) error {
		_, api, err := s.observe(ctx)
		if err != nil {
			return err
		}
		return api.Apply(ctx, []runtime.Object{&unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"namespace": "default", "name": name}}}})
	})
}

// verify requires that every API server works for a client, and every node for a new pod. What could not be checked does not pass.
func (t *Test) verify(ctx context.Context) error {
	t.Say("checking every API server, and a new pod on every node")
	return t.settle(ctx, func(s Session) error {
		ob, api, err := s.observe(ctx)
		if err != nil {
			return err
		}
		for _, h := range s.File.ControlPlanes() {
			if err := t.verifyServer(ctx, s, ob, model.HostID(h.Name)); err != nil {
				return err
			}
		}
		for _, id := range ob.Goal.IDs() {
			if is, want := ob.API.Nodes[id].Version, s.File.Spec.Kubernetes.Version; !sameVersion(is, want) {
				return fmt.Errorf("the node %s reports the version %q, not %s", id, is, want)
			}
		}
		results, err := podnetwork.Cluster{Seen: ob, Hosts: s.Hosts, API: api}.Verify(ctx, ob.Goal.IDs(), func(what string) {
			t.Say("waiting for the pod network: %s", what)
		})
		return errors.Join(err, judgePods(results))
	})
}

// sameVersion ignores a distribution's suffix.
func sameVersion(is, want string) bool {
	return is == want || strings.HasPrefix(is, want+"-") || strings.HasPrefix(is, want+"+")
}

func (t *Test) verifyServer(ctx context.Context, s Session, ob *observe.Observation, id model.HostID) error {
	api, err := s.Engine.APIOn(ctx, ob, id)
	if err != nil {
		return err
	}
	var is struct {
		Version string `json:"gitVersion"`
	}
	if err := api.Read(ctx, "/version", nil, &is); err != nil {
		return err
	}
	if want := s.File.Spec.Kubernetes.Version; !sameVersion(is.Version, want) {
		return fmt.Errorf("the API server on %s is %s, not %s", id, is.Version, want)
	}
	for name, stays := range t.markers {
		switch _, err := api.Object(ctx, "/api/v1/namespaces/default/configmaps/"+name); {
		case err == nil && !stays:
			return fmt.Errorf("the API server on %s still has the ConfigMap %s", id, name)
		case err != nil && (stays || !errors.Is(err, fs.ErrNotExist)):
			return err
		}
	}
	return api.TryWrite(ctx)
}

func judgePods(results []podnetwork.Result) error {
	problems := podnetwork.Omissions(results, func(r podnetwork.Result) []string { return slices.Concat(r.Unknown, r.Skipped) })
	for _, r := range results {
		for _, p := range r.Problems {
			problems = append(problems, p.Summary())
		}
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	return nil
}

func judgeProbe(r traffic.Report, limit time.Duration) (measured string, err error) {
	measured = fmt.Sprintf("%d of %d requests failed, longest gap %s, %d of %d writes lost", r.Failures, r.Requests,
		drill.Short(r.LongestGap), len(r.Lost), r.Writes)
	if r.Writes == 0 || len(r.Lost) > 0 || r.LongestGap.Duration() > limit {
		err = fmt.Errorf("%s; writes must succeed and be kept, with no gap over %s", measured, limit)
	}
	return measured, err
}
