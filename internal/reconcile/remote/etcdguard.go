package remote

import (
	"context"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// EtcdGuard returns the path of the drop-in with which a recovery keeps an adopted etcd unit from starting without data.
func EtcdGuard(at layout.Layout) string { return at.UnitPath(model.Etcd) + ".d/quorate-recovery.conf" }

// RemoveEtcdGuard removes that drop-in, if there is one.
func RemoveEtcdGuard(ctx context.Context, e Env) error {
	if !e.Goal.Layout.Origins.Cloned(model.Etcd) {
		return nil
	}
	_, err := Sh(ctx, e, "remove etcd's temporary drop-in", `rm -f "$1"; rmdir "${1%/*}" 2>/dev/null || true; systemctl daemon-reload`,
		EtcdGuard(e.Goal.Layout))
	return err
}
