package step

import (
	"context"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// handOverData makes the user that etcd's unit runs as the owner of the restored data.
func handOverData(ctx context.Context, e remote.Env, u edit.Unit) error {
	users := u.Setting("Service", "User")
	if len(users) == 0 {
		return nil
	}
	at := e.Goal.Layout.Etcd
	_, err := remote.Sh(ctx, e, "change the owner of etcd's data", `chown -RH -- "$1:$(id -g -- "$1" || echo "$1")" "$2" "$3"`,
		users[len(users)-1], at.Data, at.Log)
	return err
}
