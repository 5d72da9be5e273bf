package upgrade

import (
	"context"
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
)

//go:embed v2keys.sh
var v2Script string

// podsScript lists the static pods that refer to API objects.
const podsScript = `grep -lsE '^[^#]*(^|[ {,"])(serviceAccountName|secretName|claimName|configMap|(configMap|secret)(Key)?Ref)"?:' $AT_MANIFESTS/* |
	sed 's/^/pod /'
`

// disks finds files on the hosts that would keep a new version from starting.
func (l *checker) disks(ctx context.Context) {
	ctx, cancel := limits.With(ctx, limits.Search) // an unresponsive host causes a warning instead of stalling the plan
	defer cancel()
	ids := l.ob.LoggedIn()
	v2Ends, _ := l.firstWith("etcd", lacksV2)
	keepsEtcd := l.ob.Have.Origins.Cloned(model.Etcd) && !l.ob.Goal.WantsVersion(model.Etcd)
	outputs, errs := make([]string, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) {
		script, h := "", l.On(id)
		if is := l.ob.Etcd.Status[id].Version; is != "" && !lacksV2(is) && lacksV2(l.etcd) && !keepsEtcd {
			script = v2Script
		}
		if !release.StrictStaticPods.In(l.ob.API.Nodes[id].Version) && release.StrictStaticPods.In(l.To) {
			script += podsScript
		}
		if script != "" && h != nil && l.ob.Have.At(id).Up() {
			var r host.Result
			r, errs[i] = h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", l.ob.Goal.LayoutOn(id).Script(script)}})
			outputs[i] = string(r.Stdout)
		}
	})
	for i, id := range ids {
		l.warnIfFailed("hosts", errs[i])
		for line := range strings.Lines(outputs[i]) {
			switch what, file, _ := strings.Cut(strings.TrimSpace(line), " "); what {
			case "v2":
				v2Ends.note(finding.Error, "etcd", "migrate and delete these keys, or pin etcd 3.5 in artifacts.versions",
					"etcd on %s has keys in its v2 store according to its last snapshot, and etcd 3.6 does not start with them", id)
			case "v2-writes":
				v2Ends.note(finding.Warning, "etcd", "stop their client, and check the member with `etcdutl check v2store` of etcd 3.5",
					"the Raft log of etcd on %s appears to have writes to its v2 store, and etcd 3.6 does not start with v2 keys", id)
			case "pod":
				l.before(release.StrictStaticPods).note(finding.Warning, "pods", "use files on the host instead",
					"the static pod %s on %s appears to reference an API object, which kubelets reject since 1.34", file, id)
			}
		}
	}
}

func lacksV2(etcd string) bool { return release.Compare(etcd, release.EtcdWithoutV2) >= 0 }
