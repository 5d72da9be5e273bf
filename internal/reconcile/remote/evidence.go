package remote

import (
	"context"
	"time"
)

// Evidence is what the host or the cluster reports while a step waits for its effect.
type Evidence struct {
	Lines []string
	// Stuck is set if waiting cannot help, and says what to do instead.
	Stuck error
	// Settled is set if repeating the step would change nothing, and nothing is known to be in progress.
	Settled bool
	// Loaded is how many bytes a starting server has loaded. The step's time limit is reset whenever that grows.
	Loaded int64
}

// Explainer is a step that can collect evidence. since is when it started.
type Explainer interface {
	Evidence(ctx context.Context, e Env, since time.Time) Evidence
}
