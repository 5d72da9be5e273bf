package baseline

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/lists"
)

func lostOnHost(before results, after func(worked []string) results) string {
	worked := before.working()
	names := lists.Map(after(worked).problems(""), func(p Problem) string { return p.Name })
	return strings.Join(lists.Where(names, func(name string) bool { return slices.Contains(worked, name) }), " ")
}

func TestServices(t *testing.T) {
	const stopped = "ActiveState=inactive"
	for name, tc := range map[string]struct {
		unit, after, boot string
		lost              bool
	}{
		"it runs again":          {unit: "UnitFileState=enabled", after: "ActiveState=active", boot: "2"},
		"it was never enabled":   {unit: "UnitFileState=disabled", after: stopped, boot: "2", lost: true},
		"a dependency failed":    {unit: "UnitFileState=enabled", after: stopped + " Result=success", boot: "2", lost: true},
		"a script broke it":      {unit: "UnitFileState=enabled", after: "ActiveState=failed", boot: "1", lost: true},
		"it keeps restarting":    {unit: "UnitFileState=enabled", after: "ActiveState=activating", boot: "1", lost: true},
		"a script stopped it":    {unit: "UnitFileState=enabled", after: stopped, boot: "1"},
		"a timer had started it": {unit: "UnitFileState=static", after: stopped, boot: "2"},
		"a socket starts it":     {unit: "UnitFileState=disabled TriggeredBy=x.socket", after: stopped, boot: "2"},
		"it has done its work": {unit: "UnitFileState=enabled", after: stopped + " Result=success InactiveExitTimestampMonotonic=7",
			boot: "2"},
	} {
		show := func(state string) string { return strings.ReplaceAll("Id=x.service "+tc.unit+" "+state, " ", "\n") }
		got := lostOnHost(hostResults("1", show("ActiveState=active"), "", nil), func(worked []string) results {
			return hostResults(tc.boot, show(tc.after), "", worked)
		})
		if (got == "service/x") != tc.lost {
			t.Errorf("%s: lost %q", name, got)
		}
	}
}

func TestMounts(t *testing.T) {
	const before = `/dev/sda1 / ext4 rw,errors=remount-ro 0 0
/dev/sdb1 /data xfs rw 0 0
/dev/sdc1 /logs xfs rw 0 0
nas:/media /media nfs4 ro 0 0
/dev/rbd0 /srv/kubelet/pods/1/volumes/kubernetes.io~csi/pv/mount ext4 rw 0 0
tmpfs /run/user/0 tmpfs rw 0 0
/dev/loop1 /snap/core/1 squashfs ro 0 0
auto.home /home autofs rw 0 0
nas:/ann /home/ann nfs4 rw 0 0
`
	const after = `/dev/sdb1 / ext4 rw 0 0
/dev/sdc1 /logs xfs ro 0 0
auto.home /home autofs rw 0 0
`
	for boot, want := range map[string]string{"1": "mount/logs", "2": "mount/data mount/logs mount/media:ro"} {
		got := lostOnHost(hostResults("1", "", before, nil), func(worked []string) results { return hostResults(boot, "", after, worked) })
		if got != want {
			t.Errorf("boot %s: got %q, want %q", boot, got, want)
		}
	}
}
