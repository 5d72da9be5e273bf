package roll

import (
	"errors"
	"testing"
	"testing/synctest"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/testenv"
)

// w2's drain waits for a replica that can only run on w1, and w3's script fails.
func TestBatchDoesNotWaitForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		uncordoned := make(chan model.HostID, 3)
		change := func(id model.HostID) error {
			switch id {
			case "w2":
				<-uncordoned
			case "w3":
				return ErrScript
			}
			return nil
		}

		var back []model.HostID
		err := asTheyFinish([]model.HostID{"w1", "w2", "w3"}, change, func(ids []model.HostID) error {
			back = append(back, ids...)
			uncordoned <- ids[0]
			return nil
		})

		if !errors.Is(err, ErrScript) || model.Join(back, " ") != "w1 w2" {
			t.Errorf("%v are back: %v", back, err)
		}
	})
}

func TestRollResumesWithoutAHostThatHasLeftTheFile(t *testing.T) {
	all := []spec.Host{{Name: "w1"}, {Name: "w2"}}
	last := testenv.Must(Operation{Names: []string{"w1", "w2"}}.recordFor(observe.Roll{}, all))
	rest := Operation{Names: []string{"w2"}}

	if _, err := rest.recordFor(last, all); err == nil {
		t.Error("a host that is still in the file was dropped")
	}
	if next, err := rest.recordFor(last, all[1:]); err != nil || model.Join(next.Remaining, " ") != "w2" {
		t.Errorf("%v remain: %v", next.Remaining, err)
	}
}
