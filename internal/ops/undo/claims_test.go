package undo

import (
	"strings"
	"testing"
	"time"
)

// withDatabase creates a namespace with the StatefulSet db, whose claim is bound to a volume that has the namespace's name.
func (c *cluster) withDatabase(t *testing.T, ns string) {
	c.namespace(t, ns, join(volume(ns, "Retain"), claim("data-db-0", ns), database))
	c.expect(t, "pvc/data-db-0", ns, "status.phase", "Bound")
	c.await(t, "pod/db-0", ns, true)
}

// kubectl delete pvc hangs while a pod uses the claim. A later command deletes the StatefulSet, which lets it finish.
func testTerminatingClaim(t *testing.T, c *cluster) {
	const ns = "terminating-claim"
	c.withDatabase(t, ns)
	c.apply(t, ns, configMap("a", "1"))
	c.patch(t, "pvc/data-db-0", ns, "{metadata: {finalizers: [example.com/in-use]}}") // no scheduler runs
	c.delete(t, ns, "pvc/data-db-0")
	time.Sleep(anotherCommand)
	c.delete(t, ns, "cm/a")
	says(t, undo(t, c.job(t, "ns/"+ns, "")), map[string]string{"ConfigMap a": Create, "PersistentVolumeClaim data-db-0": "skip: not finished"})

	c.delete(t, ns, "sts/db")
	c.await(t, "pod/db-0", ns, false)
	says(t, plan(t, c.job(t, "sts/db", ns)), map[string]string{"PersistentVolumeClaim data-db-0": "create: once its deletion has finished"})
	c.patch(t, "pvc/data-db-0", ns, "{metadata: {finalizers: null}}")
	c.expect(t, "pv/"+ns, "", "status.phase", "Released")
	says(t, plan(t, c.job(t, "ns/"+ns, "")), map[string]string{"PersistentVolumeClaim data-db-0": "create: old volume"})
	undoInterrupted(t, func() *Job { return c.job(t, "sts/db", ns) })
	c.expect(t, "pvc/data-db-0", ns, "status.phase", "Bound")
	if on, replicas := c.value(t, "pvc/data-db-0", ns, "spec.volumeName"), c.value(t, "sts/db", ns, "spec.replicas"); on != ns ||
		replicas != "1" {
		t.Errorf("the StatefulSet has %s replicas, on the volume %s", replicas, on)
	}
}

// As kubectl delete pvc,pod,sts does, if the controller is quick enough to create an empty claim in between.
func testClaimOfController(t *testing.T, c *cluster) {
	const ns = "claim-of-controller"
	c.withDatabase(t, ns)
	c.delete(t, ns, "pvc/data-db-0")
	c.expect(t, "pv/"+ns, "", "status.phase", "Released")
	c.delete(t, ns, "pod/db-0")
	c.expect(t, "pvc/data-db-0", ns, "status.phase", "Pending")
	c.delete(t, ns, "sts/db")
	c.await(t, "pod/db-0", ns, false)
	says(t, plan(t, c.job(t, "sts/db", ns)), map[string]string{"StatefulSet db": "create: 0 replicas",
		"PersistentVolumeClaim data-db-0": Keep})
	c.delete(t, ns, "pvc/data-db-0")
	c.await(t, "pvc/data-db-0", ns, false)
	says(t, plan(t, c.job(t, "sts/db", ns)), map[string]string{"PersistentVolumeClaim data-db-0": "create: old volume " + ns})
}

// The claim disappears after the plan was approved, and the source knows nothing of a second one.
func testMissingClaim(t *testing.T, c *cluster) {
	const ns = "missing-claim"
	c.withDatabase(t, ns)
	c.delete(t, ns, "sts/db")
	c.await(t, "pod/db-0", ns, false)
	p := plan(t, c.job(t, "sts/db", ns))
	c.delete(t, ns, "pvc/data-db-0")
	if err := p.Apply(t.Context(), progress(t)); err == nil || !strings.Contains(err.Error(), "data-db-0 was deleted or replaced") ||
		c.get(t, "sts/db", ns) != nil {
		t.Fatalf("a claim that was deleted after the plan: %v", err)
	}
	undo(t, c.job(t, "sts/db", ns))
	c.patch(t, "sts/db", ns, "{spec: {replicas: 2}}") // db-0 never becomes ready, so db-1 gets no claim
	c.delete(t, ns, "sts/db")
	says(t, undo(t, c.job(t, "sts/db", ns)), map[string]string{"StatefulSet db": "create: without the data of the claim data-db-1"})
	c.expect(t, "sts/db", ns, "spec.replicas", "0")
}
