package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/seconds"
)

// List predicts the named drills, or all available drills if names is empty.
func (setup *Setup) List(names []string) (Report, error) {
	list := Report{Cluster: setup.Have.Name, At: time.Now().UTC()}
	if len(names) == 0 {
		names = Names()
	}
	for _, name := range names {
		d, err := setup.Predict(name)
		if errors.As(err, new(NameError)) {
			return list, err
		} else if err != nil {
			d.Cannot = err.Error()
		}
		list.Drills = append(list.Drills, d)
	}
	return list, nil
}

// Choice selects the drills to run: those in Names, all permitted drills, or a random sample of them.
type Choice struct {
	Names  []string
	All    bool
	Random int
	Seed   uint64
}

// Choose predicts the chosen drills. It returns an error if a named drill is not permitted.
func (r *Runner) Choose(ctx context.Context, c Choice) (Report, error) {
	setup, err := r.Survey(ctx)
	if err != nil {
		return Report{}, err
	}
	return r.choose(setup, c)
}

func (r *Runner) choose(setup *Setup, c Choice) (Report, error) {
	list, err := setup.List(c.Names)
	if err != nil {
		return list, err
	}
	list.Drills = slices.DeleteFunc(list.Drills, func(d Drill) bool {
		_, refused := r.admit(setup, d.Name)
		if err = cmp.Or(err, refused); refused != nil {
			list.NotRun = append(list.NotRun, NotRun{Name: d.Name, Why: refused.Error()})
		}
		return refused != nil
	})
	if all := list.Drills; len(c.Names) > 0 || len(all) == 0 {
		for i := range list.NotRun {
			list.NotRun[i].Failed = true
		}
		return list, err
	} else if c.Random > 0 {
		rand.New(rand.NewPCG(c.Seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		list.Drills = all[:min(c.Random, len(all))]
	}
	return list, nil
}

// RefusedError explains why a drill was not started.
type RefusedError struct{ error }

// admit predicts a drill. It refuses if the cluster is unhealthy, or if the drill would cause an outage that was not accepted.
func (r *Runner) admit(setup *Setup, name string) (Drill, error) {
	d, err := setup.Predict(name)
	switch {
	case errors.As(err, new(NameError)):
		return d, err
	case r.For < 0 || r.For > longest:
		err = fmt.Errorf("a fault can be held for at most %s, not %s", seconds.Seconds(longest), r.For)
	case len(setup.Flaws) > 0:
		err = fmt.Errorf("a drill requires a cluster that is verified healthy: %s; next: quorate doctor", strings.Join(setup.Flaws, "; "))
	case err != nil:
		err = fmt.Errorf("%s cannot be run: %w", name, err)
	case d.Outage != "" && !r.AcceptOutage:
		err = fmt.Errorf("during %s, %s; to proceed, pass --accept-outage", name, d.Outage)
	default:
		return d, nil
	}
	return d, RefusedError{err}
}
