package nodes

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestDeleteNodeDeletesItsPods(t *testing.T) {
	all := []string{"cp1", "db-0 (uid 1) in 0 s", "dns (uid 2) in 0 s"}
	for _, c := range []struct {
		name, refused string
		code          int
		deletes       []string
		fails, notes  bool
	}{
		{name: "all go", deletes: all},
		{name: "a pod has been replaced", refused: "db-0", code: http.StatusConflict, deletes: all},
		{name: "a webhook protects a pod", refused: "db-0", code: http.StatusForbidden, deletes: all, notes: true},
		{name: "the Node stays", refused: "cp1", code: http.StatusForbidden, deletes: all[:1], fails: true},
	} {
		var deletes, notes []string
		api := remotetest.FakeAPI(t, func(r *http.Request) (int, any) {
			if r.Method == http.MethodGet && r.URL.Query().Get("fieldSelector") == "spec.nodeName=cp1" {
				return http.StatusOK, corev1.PodList{Items: []corev1.Pod{
					{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", UID: "1"}},
					{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "dns", UID: "2"}}}}
			}
			name := path.Base(r.URL.Path)
			what := name
			if o := new(metav1.DeleteOptions); json.NewDecoder(r.Body).Decode(o) == nil {
				what = fmt.Sprintf("%s (uid %s) in %d s", name, *o.Preconditions.UID, *o.GracePeriodSeconds)
			}
			if deletes = append(deletes, what); name == c.refused {
				return c.code, nil
			}
			return http.StatusOK, nil
		})
		say := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
		err := DeleteNode{Host: precond.On("cp1", &model.Host{})}.Do(t.Context(), remote.Env{API: api, Say: say, Goal: &goal.Goal{}})
		noted := strings.Contains(strings.Join(notes, ""), "to the garbage collector")
		if !slices.Equal(deletes, c.deletes) || (err != nil) != c.fails || noted != c.notes {
			t.Errorf("%s: deleted %q, noted %q, error %v", c.name, deletes, notes, err)
		}
	}
}

// Containers outlive their kubelet. Deleting their pods before the cleanup would start a second copy of a StatefulSet's pod.
func TestDeleteNodeSparesRunningPods(t *testing.T) {
	api := remotetest.FakeAPI(t, func(r *http.Request) (int, any) {
		if strings.Contains(r.URL.Path, "/pods") {
			t.Errorf("%s %s", r.Method, r.URL)
		}
		return http.StatusOK, corev1.PodList{}
	})
	have := model.New("t")
	have.Put("w1", model.Host{Reached: model.Is(true), Clean: model.Is(false)})
	e := remote.Env{API: api, Say: t.Logf, Goal: &goal.Goal{}, Have: have}
	if err := (DeleteNode{Host: precond.On("w1", &model.Host{})}).Do(t.Context(), e); err != nil {
		t.Error(err)
	}
}

// A node that was put back into service by hand has new pods, whose budgets count.
func TestNewDrainIsNotGivenUp(t *testing.T) {
	var patch struct {
		Metadata struct{ Annotations map[string]any }
	}
	const leaving, givenUp = "quorate.dev/leaving", "quorate.dev/drain-given-up"
	api := remotetest.FakeAPI(t, func(r *http.Request) (int, any) {
		json.NewDecoder(r.Body).Decode(&patch)
		return http.StatusOK, corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{leaving: "was-cordoned", givenUp: "true"}}}
	})
	testenv.Must(testenv.Must(api(t.Context())).Cordon(t.Context(), "w1"))
	if got := patch.Metadata.Annotations; !maps.Equal(got, map[string]any{leaving: "cordoned", givenUp: nil}) {
		t.Errorf("the patch is %v", got)
	}
}
