//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

const shop = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: shop}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, persistentVolumeReclaimPolicy: Retain, hostPath: {path: /srv/shop}}
---
{apiVersion: v1, kind: Secret, metadata: {name: password, namespace: shop}, stringData: {password: hunter2}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeName: cp1
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: @IMAGE@, imagePullPolicy: Never, envFrom: [{secretRef: {name: password}}]}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  template:
    metadata: {labels: {app: db}}
    spec:
      tolerations: [{operator: Exists}]
      terminationGracePeriodSeconds: 1
      containers: [{name: db, image: @IMAGE@, imagePullPolicy: Never, args: [count, /data/log], volumeMounts: [{name: data, mountPath: /data}]}]
`

const restores = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: restores.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: restores, kind: Restore}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

func (c *cluster) inShop(t *testing.T, args ...string) string {
	t.Helper()
	return c.kubectl(t, "cp1", append([]string{"-n", "shop"}, args...)...)
}

// quorateInShop runs undo or history, and checks that it does not print the Secret.
func (c *cluster) quorateInShop(t *testing.T, code int, args ...string) result {
	t.Helper()
	r := run(t, c.dir, append(args, "-n", "shop", "-f", c.File)...).want(t, code)
	t.Log(r.err + r.out)
	if strings.Contains(r.out+r.err, "hunter") || strings.Contains(r.out+r.err, "aHVudGVy") {
		t.Errorf("%s printed a Secret", r)
	}
	return r
}

// serves waits until the database's pod reaches the web server at an address, and has continued its log beyond a line.
func (c *cluster) serves(t *testing.T, address string, beyond int) (lines int) {
	eventually(t, "the shop works", func() error {
		out, err := c.tryKubectl(t, "cp1", "-n", "shop", "exec", "db-0", "--", "/quorate-test", "get", "http://"+address)
		if err != nil || !strings.HasPrefix(out, "hello from web-") {
			return fmt.Errorf("the response is %q: %v", out, err)
		}
		log := strings.Split(c.on(t, "cp1", "cat /srv/shop/log"), "\n")
		if lines = len(log); lines <= beyond || !strings.HasPrefix(log[lines-1], fmt.Sprintf("db-0 %d ", lines)) {
			return fmt.Errorf("line %d of the log is %q", lines, log[lines-1])
		}
		return nil
	})
	return lines
}

// testUndo deletes a namespace in a cluster without history or snapshots, and then single objects with each other source.
func testUndo(t *testing.T, c *cluster) {
	c.on(t, "cp1", `mkdir -m 777 /srv/shop; /opt/quorate/bin/ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	c.create(t, "cp1", strings.ReplaceAll(shop, "@IMAGE@", testImage))
	c.create(t, "cp1", restores)
	c.kubectl(t, "cp1", "wait", "--for=condition=Established", "crd/restores.example.com")
	c.create(t, "cp1", "{apiVersion: example.com/v1, kind: Restore, metadata: {name: last-year, namespace: shop}, status: {done: true}}")
	addresses := func() string {
		return c.inShop(t, "get", "svc/web", "-o", "jsonpath={.spec.clusterIP} {.spec.ports[0].nodePort}")
	}
	before := addresses()
	ip, port, _ := strings.Cut(before, " ")
	c.serves(t, ip, 1)
	c.kubectl(t, "cp1", "delete", "namespace", "shop")
	written := len(strings.Split(c.on(t, "cp1", "cat /srv/shop/log"), "\n"))
	meanwhile := c.kubectl(t, "cp1", "create", "configmap", "meanwhile", "-o", "jsonpath={.metadata.uid} {.metadata.resourceVersion}")

	c.quorateInShop(t, 2, "undo", "namespace", "shop", "--dry-run").says(t, "a snapshot taken just now", "just before the deletion began", ip)
	c.quorateInShop(t, 3, "undo", "namespace", "shop").says(t, "--yes")
	r := c.beginTo(t, "undo", "namespace", "shop")
	if !r.until(func(ev engine.Event) bool { return strings.HasPrefix(ev.Text, "created Namespace") }) {
		t.Fatalf("undo exited with %d before it created anything: %s", r.end(), &r.err)
	}
	if r.kill(); r.end() != -1 {
		t.Fatal("undo finished before it was killed")
	}
	eventually(t, "the lock is free", func() error {
		if r := run(t, c.dir, "undo", "ns/shop", "--yes", "-f", c.File); r.code == 3 {
			return fmt.Errorf("%s", r.err)
		}
		t.Log(lastRun.want(t, 0).says(t, "Undid the deletion").err + lastRun.out)
		return nil
	})
	c.serves(t, c.address(t, "cp1")+":"+port, written)
	c.serves(t, ip, written)
	if now := c.kubectl(t, "cp1", "get", "cm/meanwhile", "-o", "jsonpath={.metadata.uid} {.metadata.resourceVersion}"); now != meanwhile ||
		addresses() != before {
		t.Errorf("the ConfigMap was %s and is %s; the Service had %s and has %s", meanwhile, now, before, addresses())
	}
	again := c.quorateInShop(t, 0, "undo", "namespace", "shop")
	again.says(t, "nothing to do", "1 held back")
	_, suggested, _ := strings.Cut(again.out, "to create it anyway: quorate ")
	suggested, _, _ = strings.Cut(suggested, "\n")
	run(t, c.dir, append(strings.Fields(suggested), "--yes")...).want(t, 0).says(t, "Objects created: 1")
	c.inShop(t, "get", "restore/last-year")
	run(t, c.dir, "journal", "-f", c.File).want(t, 0).says(t, "undo namespace/shop")
	undoFromOtherSources(t, c)
}

func undoFromOtherSources(t *testing.T, c *cluster) {
	recipient := newIdentity(t, c.dir+"/identity.txt")
	c.on(t, "cp1", "mkdir /srv/backups")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Keep = &spec.Keep{History: &spec.History{}, Backup: &spec.Backup{Recipients: []string{recipient}, Directory: "/srv/backups"}}
	})
	c.apply(t).want(t, 0)
	applied := time.Now()
	eventually(t, "the recorded history continues the first snapshot", func() error {
		names, err := c.try(t.Context(), "cp1", `ls "$1"`, layout.Quorate().Keep.History)
		if !slices.ContainsFunc(strings.Fields(names), func(name string) bool {
			s, is := history.ParseSegment(name)
			return is && s.To.After(applied)
		}) {
			return fmt.Errorf("it has %q: %v", names, err)
		}
		return nil
	})
	run(t, c.dir, "etcd", "snapshot", "save", "--to", "before.db", "-f", c.File).want(t, 0)
	c.inShop(t, "patch", "secret/password", "-p", `{"stringData": {"password": "hunter3"}}`)
	c.inShop(t, "scale", "deploy/web", "--replicas=2")
	c.inShop(t, "delete", "deploy/web", "secret/password")
	c.quorateInShop(t, 0, "undo", "deploy/web", "--yes").says(t, "the recorded history", "ReplicaSet", "secret/password")
	c.quorateInShop(t, 0, "history", "deploy/web").says(t, "spec.replicas: 1 -> 2", "deleted")
	c.quorateInShop(t, 0, "history", "secret/password").says(t, "data.password: changed", "kubectl-patch")
	c.quorateInShop(t, 2, "undo", "secret/password", "--dry-run", "--snapshot", "before.db").says(t, "WARNING: the source ends there")
	c.quorateInShop(t, 3, "undo", "secret/misspelled").says(t, "found no copy")
	eventually(t, "the backups have the deletion", func() error {
		sh(t, c.dir, `base64 -d "$0" | tar -xz`, testenv.WriteFile(t, c.dir+"/backups.txt", c.on(t, "cp1",
			"tar -C /srv -cz backups | base64 || true"), 0o600))
		if r := run(t, c.dir, "undo", "secret/password", "-n", "shop", "--from", "backups", "--identity", "identity.txt", "--dry-run",
			"-f", c.File).want(t, 2); !strings.Contains(r.out, "just before the deletion began") {
			return fmt.Errorf("the plan is:\n%s", r.out)
		}
		return nil
	})
	c.quorateInShop(t, 0, "undo", "secret/password", "--from", "backups", "--identity", "identity.txt", "--yes").says(t, "in backups")
	if got := c.inShop(t, "get", "secret/password", "-o", "jsonpath={.data.password}"); got != "aHVudGVyMw==" {
		t.Errorf("the Secret is not the last version, but %s", got)
	}
}

func testUndoAdopted(t *testing.T, c *cluster) {
	c.adopted(t, "", "cp1")
	kubectl := func(args ...string) string { return c.byHand(t, append([]string{"-n", "shop"}, args...)...) }
	kubectl("create", "namespace", "shop")
	kubectl("create", "secret", "generic", "password", "--from-literal=password=hunter2")
	ip := kubectl("create", "service", "clusterip", "web", "--tcp=80", "-o", "jsonpath={.spec.clusterIP}")
	kubectl("delete", "namespace", "shop", "--wait=false")
	c.quorateInShop(t, 0, "undo", "namespace", "shop", "--yes")
	if got := kubectl("get", "svc/web", "-o", "jsonpath={.spec.clusterIP}"); got != ip {
		t.Errorf("the cluster IP is %s, want %s", got, ip)
	}
	if got := kubectl("get", "secret/password", "-o", "jsonpath={.data.password}"); got != "aHVudGVyMg==" {
		t.Errorf("the password is %q", got)
	}
	c.quorateInShop(t, 0, "history", "namespace", "shop").says(t, "deletion requested")
}
