package undo

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

func custom(kind, name string) string {
	return "{apiVersion: example.com/v1, kind: " + kind + ", metadata: {name: " + name + "}, spec: {size: 1}}\n"
}

// Neither the name of a kind nor its status says whether an operator would repeat an action.
func testOperators(t *testing.T, c *cluster) {
	const ns = "operators"
	c.apply(t, "", join(crd("Restore"), strings.Replace(crd("Purge"), "    subresources: {status: {}}\n", "", 1)))
	c.namespace(t, ns, join(password, custom("Restore", "ready"), custom("Restore", "condition"), custom("Purge", "unknown"),
		custom("Purge", "silent"), custom("Purge", "parent"), custom("Purge", "plain"), custom("Restore", "pending"),
		"{apiVersion: v1, kind: Pod, metadata: {name: migrate}, spec: "+fmt.Sprintf(podSpec, "Never")+"}\n"))
	c.patch(t, "restore/ready/status", ns, `{status: {state: ready, completed: "2026-01-02T03:04:05Z"}}`)
	c.patch(t, "restore/condition/status", ns, `{status: {conditions: [{type: Complete, status: "True"}]}}`)
	c.patch(t, "purge/unknown", ns, "{status: {erledigt: ja}}")
	c.patch(t, "purge/silent", ns, "{metadata: {annotations: {example.com/done: x}}}")
	c.patch(t, "secret/password", ns, ownedBy(c.get(t, "purge/parent", ns)))
	c.delete(t, "", "ns/"+ns)
	c.await(t, "restore/pending", ns, false)
	j := c.job(t, "ns/"+ns, "")
	j.WithStatus = true
	p := undo(t, j)
	for _, name := range []string{"restore/ready", "restore/condition", "purge/unknown", "purge/silent", "purge/parent", "pod/migrate"} {
		if c.get(t, name, ns) != nil {
			t.Errorf("%s was created", name)
		}
	}
	says(t, p, map[string]string{"Purge plain": Create, "Restore pending": Create}) // no operator has touched them
	if !strings.Contains(p.Text(time.Now()), "6 held back") || !strings.Contains(p.Result(), "HELD BACK: Pod operators/migrate") {
		t.Errorf("what is held back is not shown: %s", p.Result())
	}
	says(t, plan(t, c.job(t, "restore/ready", ns)), map[string]string{"Restore ready": "create: could repeat"})
	says(t, plan(t, c.anyway(t, p, "Pod migrate")), map[string]string{"Pod migrate": Create, "Purge silent": Skip})

	c.apply(t, ns, configMap("later", "1"))
	c.delete(t, ns, "cm/later") // the suggested command still means the same deletion
	j = c.anyway(t, p, "Purge silent")
	j.Include = append(j.Include, testenv.Must(j.Kinds.Resolve("restore", "condition", "")))
	says(t, undo(t, j), map[string]string{"Purge silent": Create, "Purge unknown": Create, "Restore condition": Create, "Restore ready": Skip,
		"ConfigMap later": "absent"})
}

// The data of a custom resource comes back without it. Its workloads come back with it, and it then owns both again.
func testHeldOwner(t *testing.T, c *cluster) {
	const ns = "held-owner"
	c.withDatabase(t, ns)
	c.apply(t, ns, join(custom("Database", "main"), password, web))
	sets := c.replicaSets(t, ns, 1)
	for _, name := range []string{"secret/password", "sts/db", "deploy/web"} {
		c.patch(t, name, ns, ownedBy(c.get(t, "database/main", ns)))
	}
	c.delete(t, ns, "database/main", "pvc/data-db-0")
	for _, name := range []string{"secret/password", "pod/db-0", "rs/" + sets[0], "pvc/data-db-0"} {
		c.await(t, name, ns, false)
	}
	p := undo(t, c.job(t, "ns/"+ns, ""))
	says(t, p, map[string]string{"Database main": "skip: could repeat", "Secret password": "create: until undo creates that",
		"PersistentVolumeClaim data-db-0": "create: old volume", "StatefulSet db": "skip: with Database main",
		"Deployment web": "skip: with Database main", "ReplicaSet " + sets[0]: "skip: with Database main"})
	undoInterrupted(t, func() *Job { return c.anyway(t, p, "Database main") })
	for _, kind := range []string{"secrets", "sts", "deploy"} {
		if owned := c.owned(t, kind, ns, c.get(t, "database/main", ns)); len(owned) != 1 {
			t.Errorf("of the %s, the Database owns %v", kind, owned)
		}
	}
	c.expect(t, "sts/db", ns, "spec.replicas", "1")
	c.replicaSets(t, ns, 1)
}

// An operator must not start a database whose volume is gone, whether it owns the claim or only a pod that mounts it.
func testLostData(t *testing.T, c *cluster) {
	const ns = "lost-data"
	c.namespace(t, ns, join(custom("Database", "owns"), custom("Database", "mounts"), custom("Database", "other"),
		volume("ledger", "Delete"), claim("ledger", "ledger"), `{apiVersion: v1, kind: Pod, metadata: {name: broker},
  spec: {containers: [{name: c, image: db}], volumes: [{name: data, persistentVolumeClaim: {claimName: ledger}}]}}`))
	c.expect(t, "pvc/ledger", ns, "status.phase", "Bound")
	c.patch(t, "pvc/ledger", ns, ownedBy(c.get(t, "database/owns", ns)))
	c.patch(t, "pod/broker", ns, ownedBy(c.get(t, "database/mounts", ns)))
	c.patch(t, "database/other/status", ns, "{status: {ready: true}}")
	c.delete(t, ns, "pvc/ledger", "database/owns", "database/mounts", "database/other")
	c.expect(t, "pv/ledger", "", "status.phase", "Released")
	c.delete(t, "", "pv/ledger")
	c.await(t, "pv/ledger", "", false)

	p := plan(t, c.job(t, "ns/"+ns, ""))
	says(t, plan(t, c.anyway(t, p, "Database other")), map[string]string{"Database other": Create,
		"Database owns": "lost: without the data of the claim ledger", "Database mounts": "lost: without the data of the claim ledger"})
	says(t, plan(t, c.anyway(t, p, "Database owns")), map[string]string{"Database owns": Create, "Database mounts": Skip,
		"PersistentVolumeClaim ledger": "create: WITHOUT ITS DATA"})
}

// The API no longer creates such a definition, so the test changes it in etcd.
func testOldDefinition(t *testing.T, c *cluster) {
	const name, key = "crd/relics.example.com", "/registry/apiextensions.k8s.io/customresourcedefinitions/relics.example.com"
	c.apply(t, "", crd("Relic"))
	c.namespace(t, "relics", "{apiVersion: example.com/v1, kind: Relic, metadata: {name: r}, spec: {size: 3}}\n")
	stored := string(testenv.Must(c.etcd.Get(t.Context(), key)).Kvs[0].Value)
	testenv.Must(c.etcd.Put(t.Context(), key, strings.Replace(stored, `"preserveUnknownFields":false`, `"preserveUnknownFields":true`, 1)))
	c.expect(t, name, "", "spec.preserveUnknownFields", "true")
	c.delete(t, "", name)
	c.await(t, name, "", false)
	says(t, undo(t, c.job(t, name, "")), map[string]string{"CustomResourceDefinition relics.example.com": "create: accepts any fields"})
	c.expect(t, "relic/r", "relics", "spec.size", "3")
}
