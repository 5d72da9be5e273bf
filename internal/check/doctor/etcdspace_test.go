package doctor

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestFullEtcdAdviceDependsOnItsContents(t *testing.T) {
	full := etcd.Status{DBSize: 100 << 20, Quota: 100 << 20, Alarms: []etcd.Alarm{{Member: 1, Kind: etcd.NoSpace}}}
	s := Seen{Observation: &observe.Observation{Etcd: observe.EtcdView{Status: map[model.HostID]etcd.Status{"a": full}}}}
	fixes := map[int64]string{90: `fix: set quota-backend-bytes: "209715200"`, 10: "fix: run `quorate etcd defrag --compact`"}
	for live, fix := range fixes {
		s.usage = etcdUsage{[]etcd.Usage{{Prefix: "/registry/secrets/ci/", Keys: 70, Bytes: live << 20}}, true}
		got := ""
		s.alarms(func(_ model.HostID, fix, format string, args ...any) {
			got = fmt.Sprintf(format, args...) + "\nfix: " + fix
		})
		testenv.Contains(t, got, fix, fmt.Sprintf("secrets in ci (70, %d.0 MiB)", live))
	}
}
