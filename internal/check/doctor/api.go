package doctor

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// controllerWait is how long a controller may take to notice a change.
const controllerWait = 5 * time.Second

// object has the fields that most kinds of object share.
type object struct {
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		ObservedGeneration int64
		AvailableReplicas  int
		Conditions         []struct{ Type, Status, Reason, Message string }
	}
	resource string
}

// unavailable returns the message of the object's Available condition, if that condition is not true.
func (o object) unavailable() (message string, is bool) {
	for _, c := range o.Status.Conditions {
		if c.Type == "Available" && c.Status != string(metav1.ConditionTrue) {
			return c.Message, true
		}
	}
	return "", false
}

func unavailableAPIs(ctx context.Context, get kubeapi.Getter) ([]object, error) {
	return kubeapi.List(ctx, get, "/apis/apiregistration.k8s.io/v1/apiservices", nil, func(o object) bool {
		_, is := o.unavailable()
		return is
	})
}

func (s *Seen) aggregatedAPIs(found say) {
	for _, o := range s.apiServices {
		message, _ := o.unavailable()
		found("", "restore its pods; if they are gone for good, run `kubectl delete apiservice "+o.Name+"`",
			"the APIService %s is unavailable, which keeps namespaces from being deleted: %s", o.Name, message)
	}
}

// unprocessedWorkloads returns the Deployments and ReplicaSets with a change that their controller does not act on.
func unprocessedWorkloads(ctx context.Context, get kubeapi.Getter) ([]object, error) {
	behind := func() (all []object, err error) {
		for _, resource := range []string{"deployment", "replicaset"} {
			some, err := kubeapi.List(ctx, get, "/apis/apps/v1/"+resource+"s", nil, func(o object) bool {
				return o.Status.ObservedGeneration < o.Generation && o.DeletionTimestamp == nil
			})
			if err != nil {
				return nil, err
			}
			all = append(all, lists.Map(some, func(o object) object { o.resource = resource; return o })...)
		}
		return all, nil
	}
	before, err := behind()
	if len(before) == 0 {
		return nil, err
	}
	wait.Sleep(ctx, controllerWait)
	after, err := behind()
	return lists.Where(after, func(a object) bool {
		return slices.ContainsFunc(before, func(b object) bool {
			return a.UID == b.UID && a.Status.ObservedGeneration == b.Status.ObservedGeneration
		})
	}), err
}

func (s *Seen) controllers(found say) {
	if len(s.unprocessed) > 0 {
		o := s.unprocessed[0]
		found("", "check the log of the kube-controller-manager that holds the lease, for example for missing permissions",
			"the %s controller has not processed the latest change to %s/%s", o.resource, o.Namespace, o.Name)
	}
}
