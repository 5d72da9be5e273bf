package step

import (
	"context"
	"fmt"
	"path"
	"slices"

	"quorate.dev/quorate/internal/goal"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/workload"
)

// replaceScript puts copies of programs, NEW PATH ..., in the place of those that others have
// installed. A path may be a command's name, which the host need not have. They stay when the
// host leaves, and a package may replace them again. What was there first is kept.
const replaceScript = `PATH=$PATH:$AT_COMMANDS:$AT_OPT_COMMANDS
while [ $# -gt 0 ]; do
	if p=$(command -v "$2"); then
		k=$AT_KEPT/programs$p
		if [ ! -e "$k" ]; then
			mkdir -p -m 700 $AT_KEPT; mkdir -p "${k%/*}"; cp -p "$p" "$k.new"; mv -f "$k.new" "$k"
			echo "$p $k"
		fi
		install -m 755 "$1" "$p.quorate"; sync "$p.quorate"; mv -f "$p.quorate" "$p"
		[ ! -e /sys/fs/selinux/enforce ] || restorecon "$p" || true
	fi
	shift 2
done`

// replaceKubelet gives a kubelet that others have installed another version, where its unit has it,
// and kubeadm and kubectl with it. The old process goes on with what it is.
func (s Run) replaceKubelet(ctx context.Context, e Env, h *goal.Host, have *model.Host) error {
	const v = model.Kubelet
	if !slices.Contains(s.Set, v) || !h.Services[v].Untouched || !changes(have, s.Want, v) {
		return nil
	}
	unit, err := readUnit(ctx, e.Host, e.Goal.Layout.Service(v), v)
	if err != nil {
		return err
	}
	if path.Base(unit.Program()) != v.String() {
		return fmt.Errorf("%w: %s starts %s; let it start the kubelet itself, then apply again", ErrHeld, e.Goal.Layout.Service(v),
			unit.Program())
	}
	edited, err := unit.Set(workload.PauseFlag)
	if err != nil {
		return fmt.Errorf("take --%s from the kubelet: %w", workload.PauseFlag, err)
	}
	if err := write(ctx, e, unit.files(edited, false)); err != nil {
		return err
	}
	kept, err := sh(ctx, e, "", e.Goal.Layout.Script(replaceScript+"\nsystemctl daemon-reload"), e.Goal.VersionLink("kubeadm"), "kubeadm",
		e.Goal.VersionLink("kubectl"), "kubectl", e.Goal.VersionLink(v.String()), unit.Program())
	for from, to := range workload.Pairs(kept, " ") {
		e.Keep(from, to)
	}
	return err
}
