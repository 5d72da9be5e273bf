package health

import (
	"testing"
	"time"
)

func TestSingleBackendGetsNoExtraChecks(t *testing.T) {
	w := newWorld(t, "a")
	w.run(time.Second)
	w.servers["a"].reachable, w.asked["a"] = true, 0
	w.silence("a")
	w.run(10 * time.Second)
	if n := w.asked["a"]; n > 15 || w.state("a").Held == "" {
		t.Errorf("in 10 s of silence it was asked %d times, and is %+v", n, w.state("a"))
	}
	w.servers["a"].silentFrom = time.Time{}
	w.run(3 * time.Second)
	if v := w.state("a"); v.State != Ready || v.Held != "" {
		t.Errorf("it answers again, and is %+v", v)
	}
}
