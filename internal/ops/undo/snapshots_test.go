package undo

import (
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func testVolumeSnapshots(t *testing.T, c *cluster) {
	const ns, api = "snapshots", "apiVersion: snapshot.storage.k8s.io/v1"
	inGroup := strings.NewReplacer("example.com", volumeSnapshots.Group,
		"metadata: {", `metadata: {annotations: {api-approved.kubernetes.io: "unapproved, a test"}, `).Replace
	c.apply(t, "", inGroup(join(crd("VolumeSnapshot"), strings.Replace(crd("VolumeSnapshotContent"), "Namespaced", "Cluster", 1))))
	c.namespace(t, ns, password)
	for name, policy := range map[string]string{"retained": "Retain", "doomed": "Delete", "gone": "Delete"} {
		c.apply(t, ns, fmt.Sprintf(`{%s, kind: VolumeSnapshot, metadata: {name: %s}, spec: {source: {persistentVolumeClaimName: data}}}
---
{%[1]s, kind: VolumeSnapshotContent, metadata: {name: of-%[2]s}, spec: {deletionPolicy: %s, driver: a.example.com,
  source: {volumeHandle: disk}, volumeSnapshotRef: {namespace: snapshots, name: %[2]s, uid: old}}}`, api, name, policy))
		c.patch(t, "volumesnapshot/"+name+"/status", ns, "{status: {readyToUse: true, boundVolumeSnapshotContentName: of-"+name+"}}")
		c.patch(t, "volumesnapshotcontent/of-"+name+"/status", "", "{status: {snapshotHandle: handle-"+name+"}}")
	}
	content := "volumesnapshotcontent/undo-" + string(c.get(t, "volumesnapshot/retained", ns).GetUID())
	c.delete(t, ns, "volumesnapshot/retained", "volumesnapshot/doomed", "volumesnapshot/gone", "volumesnapshotcontent/of-gone")
	says(t, plan(t, c.job(t, "volumesnapshot/gone", ns)), map[string]string{"VolumeSnapshot gone": "lost: of-gone no longer exists"})
	says(t, plan(t, c.job(t, "volumesnapshotcontent/of-gone", "")), map[string]string{"VolumeSnapshotContent of-gone": "lost: new snapshot"})

	p := plan(t, c.job(t, "ns/"+ns, ""))
	says(t, p, map[string]string{"VolumeSnapshot retained": "create: old data", "VolumeSnapshot doomed": "lost: policy Delete"})
	snapshot := p.byRef[Ref{volumeSnapshots, ns, "retained"}] // a run is killed between the two
	testenv.Check(t, (&run{p, progress(t)}).create(t.Context(), snapshot))
	undo(t, c.job(t, "ns/"+ns, ""))
	for _, is := range [][3]string{{"volumesnapshot/doomed", "spec", "no such object"}, {"volumesnapshot/gone", "spec", "no such object"},
		{"volumesnapshot/retained", "spec.source", "map[volumeSnapshotContentName:" + strings.Split(content, "/")[1] + "]"},
		{content, "spec", "map[deletionPolicy:Retain driver:a.example.com source:map[snapshotHandle:handle-retained] " +
			"volumeSnapshotRef:map[name:retained namespace:snapshots]]"},
		{"volumesnapshotcontent/of-retained", "spec.source", "map[volumeHandle:disk]"}} {
		if got := c.value(t, is[0], ns, is[1]); got != is[2] {
			t.Errorf("%s %s is %s, want %s", is[0], is[1], got, is[2])
		}
	}
	if plan(t, c.job(t, "ns/"+ns, "")).Changes() {
		t.Error("a second run has something to do")
	}
}
