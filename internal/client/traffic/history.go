package traffic

import (
	"errors"
	"net/http"
	"time"
)

// Op is one operation on a register: a key that holds the last value written, initially "". Each value is written once, so a read
// identifies its write. Reads specify no resourceVersion, so the API server serves them from etcd and not its cache
// (CacheDelegator.Get in k8s.io/apiserver), and they must see every write that was acknowledged before they started. A write is
// one merge patch, which the API server retries internally on conflict.
type Op struct {
	Client       int // each has one operation at a time
	Write        bool
	Key          string
	Value        string        // the value written, or successfully read
	Call, Return time.Duration // since the probe started, by the monotonic clock
	Outcome      Outcome
	Err          error // a ConfigMap that does not exist yet is not a failure
}

// Outcome is what the client knows of an operation.
type Outcome int

// The outcomes of an operation.
const (
	Unknown Outcome = iota // no conclusive response: a write may have taken effect, or may still do so
	Done                   // acknowledged
	Refused                // it had no effect, and will have none
)

func (o Outcome) String() string { return [...]string{"unknown", "done", "refused"}[o] }

// register is the ConfigMap key that is overwritten repeatedly.
const register = "last"

// errNotSent is the error of a request that was never sent.
type errNotSent struct{ error }

func (e errNotSent) Unwrap() error { return e.error }

// outcome classifies a response. After a 5xx, even the API server may not know what etcd did.
func outcome(err error) Outcome {
	var s *status
	var unsent errNotSent
	switch {
	case err == nil:
		return Done
	case errors.As(err, &unsent), errors.As(err, &s) && s.code < 500:
		return Refused
	}
	return Unknown
}

// record reports an operation that started at call and has just ended.
func (p *Prober) record(op Op, call time.Time, err error) {
	if p.cfg.Record == nil {
		return
	}
	op.Call, op.Return, op.Outcome = call.Sub(p.begun), time.Since(p.begun), outcome(err)
	if !is(err, http.StatusNotFound) {
		op.Err = err
	}
	p.told.Lock()
	defer p.told.Unlock()
	p.cfg.Record(op)
}
