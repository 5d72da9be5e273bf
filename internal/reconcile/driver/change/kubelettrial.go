package change

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// pressureWait is how long a node may take to report that the pressure from settings that were just rolled back has ended.
const pressureWait = 20 * time.Second

// tryOnNode calls change, which runs kubelet.sh, and meanwhile tells that script whether the node works as it did before.
func tryOnNode(ctx context.Context, e remote.Env, change func() (string, error)) (string, error) {
	losses, err := watchNode(ctx, e)
	if err != nil {
		return "", err
	}

	judging, stop := context.WithCancel(ctx)
	verdict := make(chan error, 1)
	go func() { verdict <- judgeTrial(judging, e, losses) }()
	output, err := change()
	stop()
	objection := <-verdict

	if _, ran := errors.AsType[*host.ExitError](err); ran || (err != nil && objection != nil) {
		return "", fmt.Errorf("%w: %w", remote.ErrBlocked, errors.Join(remote.WithStderr(err), objection))
	}
	return output, err
}

type lossesFunc func(context.Context) (kubeapi.NodeLosses, error)

// watchNode notes what works on the step's node. A kubelet that has not registered has nothing to lose.
func watchNode(ctx context.Context, e remote.Env) (lossesFunc, error) {
	api, err := e.API(ctx)
	if err != nil {
		return nil, err
	}

	w, err := kubeapi.WatchNode(ctx, api.Raw, string(e.ID()))
	if err == nil && w.UnderPressure() && wait.Sleep(ctx, pressureWait) {
		w, err = kubeapi.WatchNode(ctx, api.Raw, string(e.ID()))
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return func(context.Context) (kubeapi.NodeLosses, error) { return kubeapi.NodeLosses{}, nil }, nil
	case err != nil:
		return nil, err
	}
	return w.Losses, nil
}

// judgeTrial rejects the settings as soon as they do harm, and accepts them once the kubelet has stayed up and everything is ready again.
// It returns the reason why it has not accepted them.
func judgeTrial(ctx context.Context, e remote.Env, losses lossesFunc) (objection error) {
	for wait.Sleep(ctx, 500*time.Millisecond) {
		lost, err := losses(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			objection = fmt.Errorf("could not check the node: %w", err)
		case len(lost.Harm) > 0:
			objection = fmt.Errorf("with the new settings, %s; correct the cluster file, and recreate any stopped pod that has no controller",
				lists.Abridge(lost.Harm, "; ", 5))
			return errors.Join(objection, signalTrial(ctx, e, reject))
		case len(lost.Unready) > 0:
			objection = fmt.Errorf("with the new settings, %s", lists.Abridge(lost.Unready, "; ", 5))
		default:
			objection = signalTrial(ctx, e, acceptIfUp)
			if ctx.Err() != nil {
				return nil
			}
		}
	}
	return objection
}

// The signals for kubelet.sh.
const (
	reject     = `mkdir -p "$1"; touch "$1/rejected"`
	acceptIfUp = `[ ! -e "$1/up" ] || touch "$1/accepted"`
)

func signalTrial(ctx context.Context, e remote.Env, signal string) error {
	_, err := remote.Sh(ctx, e, "decide on the kubelet's new settings", signal, path.Join(e.Goal.Layout.Own.Run, "kubelet-trial"))
	return err
}
