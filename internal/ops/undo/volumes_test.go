package undo

import (
	"fmt"
	"strings"
	"testing"
)

const database = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: db}], terminationGracePeriodSeconds: 0}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
`

// volume returns a CSI volume. No driver runs, so one that is due for deletion stays Released.
func volume(name, policy string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s, annotations: {pv.kubernetes.io/provisioned-by: a.example.com}},
  spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, persistentVolumeReclaimPolicy: %s, storageClassName: %[1]s,
  csi: {driver: a.example.com, volumeHandle: %[1]s}}}
`, name, policy)
}

func claim(name, volume string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: %s}}
`, name, volume)
}

func testVolumes(t *testing.T, c *cluster) {
	const ns = "volumes"
	policies := map[string]string{"doomed": "Delete", "taken": "Retain", "late": "Retain", "removed": "Retain", "reused": "Retain",
		"data-db-0": "Delete"}
	var manifests []string
	for name, policy := range policies {
		manifests = append(manifests, volume(name, policy), claim(name, name))
	}
	c.namespace(t, ns, join(append(manifests, database)...))
	for name := range policies {
		c.expect(t, "pvc/"+name, ns, "status.phase", "Bound")
	}
	c.delete(t, ns, "pv/removed", "sts/db") // a volume that is deleted first waits for its claim
	for name := range policies {
		c.delete(t, ns, "pvc/"+name)
	}
	for name := range policies {
		if name != "removed" {
			c.expect(t, "pv/"+name, "", "status.phase", "Released")
		}
	}
	c.delete(t, "", "pv/reused", "pv/data-db-0")
	for _, name := range []string{"removed", "reused", "data-db-0"} {
		c.await(t, "pv/"+name, "", false)
	}
	c.apply(t, "", strings.Replace(volume("reused", "Retain"), "name: reused", "name: successor", 1))
	take := func(name string) {
		c.patch(t, "pv/"+name, "", "{spec: {claimRef: null}}")
		c.apply(t, "default", claim("other-"+name, name))
		c.expect(t, "pvc/other-"+name, "default", "status.phase", "Bound")
	}
	take("taken")

	says(t, plan(t, c.job(t, "sts/db", ns)), map[string]string{"StatefulSet db": "create: 0 replicas",
		"PersistentVolumeClaim data-db-0": Lost})
	p := plan(t, c.job(t, "ns/volumes", ""))
	says(t, p, map[string]string{"PersistentVolume doomed": "rebind: from Delete to Retain", "PersistentVolume removed": Create,
		"PersistentVolumeClaim taken": "lost: belongs to the claim default/other-taken", "PersistentVolumeClaim reused": "lost: successor",
		"PersistentVolumeClaim data-db-0": "lost: reclaim policy Delete", "StatefulSet db": "create: 0 replicas"})
	take("late") // after the plan was approved
	if err := p.Apply(t.Context(), progress(t)); err == nil || !strings.Contains(err.Error(), "default/other-late") {
		t.Errorf("a volume that was taken after the plan: %v", err)
	}
	undo(t, c.job(t, "ns/volumes", ""))
	for _, name := range []string{"doomed", "removed"} {
		c.expect(t, "pvc/"+name, ns, "status.phase", "Bound")
		c.expect(t, "pvc/"+name, ns, "spec.volumeName", name)
		c.expect(t, "pv/"+name, "", "spec.persistentVolumeReclaimPolicy", "Retain")
	}
	for _, name := range []string{"taken", "late"} {
		c.expect(t, "pv/"+name, "", "spec.claimRef.uid", string(c.get(t, "pvc/other-"+name, "default").GetUID()))
	}
	c.expect(t, "sts/db", ns, "spec.replicas", "0")
	c.expect(t, "pvc/data-db-0", ns, "spec", "no such object")

	j := c.job(t, "pvc/data-db-0", ns)
	j.EmptyVolumes = true
	says(t, undo(t, j), map[string]string{"PersistentVolumeClaim data-db-0": "create: WITHOUT ITS DATA"})
	c.expect(t, "pvc/data-db-0", ns, "spec.volumeName", "<nil>")
}
