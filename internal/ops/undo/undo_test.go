package undo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestLive deletes objects in a real control plane and brings them back. The cases mostly wait for controllers, so they run at once.
func TestLive(t *testing.T) {
	c := startCluster(t)
	var all sync.WaitGroup
	for name, test := range map[string]func(*testing.T, *cluster){
		"namespace": testNamespace, "several revisions": testSeveralRevisions, "dependents": testDependents,
		"definition": testDefinition, "addresses": testAddresses, "volumes": testVolumes, "terminating": testTerminating,
		"webhook": testWebhook, "history": testHistory, "recorded": testRecorded, "kinds": testKindsAsTyped, "operators": testOperators,
		"old definition": testOldDefinition, "held owner": testHeldOwner, "lost data": testLostData, "volume snapshots": testVolumeSnapshots,
		"terminating claim": testTerminatingClaim, "claim of controller": testClaimOfController, "missing claim": testMissingClaim,
		"helm": testHelm, "slow helm": testSlowHelm, "helm keeps history": testHelmKeepsHistory,
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { test(t, c) }) })
	}
	all.Wait()
	t.Run("compacted", func(t *testing.T) { testCompacted(t, c) }) // alone, because it removes everyone's history
}

const (
	podSpec = `{containers: [{name: c, image: "web:1"}], restartPolicy: %s, terminationGracePeriodSeconds: 0}`
	web     = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: "web:1"}], terminationGracePeriodSeconds: 0}}
`
	password = "{apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {password: hunter2}}\n"
	encoded  = "aHVudGVyMg=="
)

func configMap(name, value string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {v: %q}}\n", name, value)
}

func service(name, spec string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: {app: web}, %s}}\n", name, spec)
}

func job(name, spec string) string {
	return fmt.Sprintf("{apiVersion: batch/v1, kind: Job, metadata: {name: %s}, spec: {%s template: {spec: "+podSpec+"}}}\n",
		name, spec, "Never")
}

func join(manifests ...string) string { return strings.Join(manifests, "---\n") }

// owned returns the names of the objects of a kind that an object owns.
func (c *cluster) owned(t *testing.T, kind, namespace string, owner *object) (names []string) {
	for _, o := range items(c.get(t, kind+"/", namespace).Object, "items") {
		if refs := (&object{Object: o}).GetOwnerReferences(); len(refs) == 1 && refs[0].UID == owner.GetUID() {
			names = append(names, text(o, "metadata", "name"))
		}
	}
	return names
}

func (c *cluster) replicaSets(t *testing.T, namespace string, want int) (names []string) {
	testenv.Eventually(t, patience, "ReplicaSets", func() error {
		if names = c.owned(t, "rs", namespace, c.get(t, "deploy/web", namespace)); len(names) != want {
			return fmt.Errorf("there are %v", names)
		}
		return nil
	})
	return names
}

func testNamespace(t *testing.T, c *cluster) {
	const ns = "shop"
	c.namespace(t, ns, join(web, password, service("web", "type: NodePort, ports: [{port: 80}]"),
		service("headless", "clusterIP: None"), job("done", "completions: 0,"), job("running", ""),
		volume("shop", "Retain"), claim("data-db-0", "shop"), database,
		"{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}, imagePullSecrets: [{name: registry}]}\n",
		"{apiVersion: v1, kind: ResourceQuota, metadata: {name: none}, spec: {hard: {secrets: 0}}}\n",
		"{apiVersion: v1, kind: Pod, metadata: {name: bare}, spec: "+fmt.Sprintf(podSpec, "Always")+"}\n"))
	c.replicaSets(t, ns, 1)
	c.apply(t, ns, strings.Replace(web, "web:1", "web:2", 1))
	sets := c.replicaSets(t, ns, 2)
	c.expect(t, "pvc/data-db-0", ns, "status.phase", "Bound")
	testenv.Eventually(t, patience, "the Job to finish", func() error {
		if !isFinished(c.get(t, "job/done", ns).Object) {
			return errors.New("it has not")
		}
		return nil
	})
	ip, ports := c.value(t, "svc/web", ns, "spec.clusterIP"), c.value(t, "svc/web", ns, "spec.ports")
	c.delete(t, ns, "job/running", "pvc/data-db-0", "ns/shop") // their finalizers would make the namespace controller pause
	c.await(t, "ns/shop", "", false)

	first := plan(t, c.job(t, "namespace/shop", ""))
	says(t, first, map[string]string{"Namespace shop": Create, "Job done": "skip: finished", "Job running": "create: suspended",
		"Pod db-0": "skip: controller", "Pod bare": Create, "ConfigMap kube-root-ca.crt": Skip, "Endpoints web": Skip,
		"Service web": "create: " + ip, "PersistentVolume shop": Rebind, "PersistentVolumeClaim data-db-0": "create: old volume"})
	shown := first.Text(time.Now()) + string(testenv.Must(json.Marshal(first)))
	if strings.Contains(shown, "hunter2") || strings.Contains(shown, encoded) {
		t.Error("the plan shows a Secret's value")
	}
	if c.get(t, "ns/shop", "") != nil {
		t.Fatal("planning changed the cluster")
	}
	// Each run is killed after one more tier, and an unrelated deletion comes in between.
	for runs := 1; ; runs++ {
		ctx, kill := context.WithCancel(t.Context())
		err := plan(t, c.job(t, "ns/shop", "")).Apply(ctx, Progress{Say: func(string, ...any) { kill() }, Step: progress(t).Step})
		if kill(); err == nil {
			if runs < 6 {
				t.Errorf("finished after only %d runs", runs)
			}
			break
		} else if !errors.Is(err, context.Canceled) || runs > 20 {
			t.Fatalf("run %d: %v", runs, err)
		} else if runs == 1 {
			c.apply(t, ns, configMap("debug", "1"))
			c.delete(t, ns, "cm/debug")
		}
	}
	for _, is := range [][3]string{{"svc/web", "spec.clusterIP", ip}, {"svc/web", "spec.ports", ports},
		{"svc/headless", "spec.clusterIP", "None"}, {"secret/password", "data.password", encoded}, {"ns/shop", "metadata.labels.team", "a"},
		{"job/running", "spec.suspend", "true"}, {"job/done", "spec", "no such object"}, {"cm/debug", "data", "no such object"},
		{"sa/default", "imagePullSecrets", "[map[name:registry]]"}, {"quota/none", "spec.hard.secrets", "0"},
		{"pvc/data-db-0", "spec.volumeName", "shop"}, {"sts/db", "spec.replicas", "1"}} {
		if got := c.value(t, is[0], ns, is[1]); got != is[2] {
			t.Errorf("%s %s is %s, want %s", is[0], is[1], got, is[2])
		}
	}
	c.expect(t, "pvc/data-db-0", ns, "status.phase", "Bound")
	if got := c.replicaSets(t, ns, 2); !slices.Equal(got, sets) {
		t.Errorf("the Deployment owns %v, want %v", got, sets)
	}
	c.apply(t, ns, strings.Replace(web, "replicas: 2", "replicas: 3", 1)) // a conflict, unless helm manages the field again
	for _, name := range []string{"ns/shop", "deploy/web", "secret/password", "sa/default"} {
		if isUnfinished(c.get(t, name, ns)) {
			t.Errorf("%s is unfinished", name)
		}
	}
}

// As kubectl delete -f does when the namespace comes last in the file, and kubectl delete all without the namespace.
func testSeveralRevisions(t *testing.T, c *cluster) {
	const ns = "several"
	c.namespace(t, ns, join(web, configMap("a", "1"), configMap("b", "1"), configMap("stays", "1")))
	sets := c.replicaSets(t, ns, 1)
	before := c.revision(t)
	c.delete(t, ns, "cm/a")
	after := c.revision(t)
	c.delete(t, ns, "deploy/web", "cm/b")
	c.await(t, "rs/"+sets[0], ns, false)
	c.apply(t, ns, configMap("stays", "2"))
	p := undo(t, c.job(t, "ns/several", ""))
	says(t, p, map[string]string{"ConfigMap a": Create, "ConfigMap b": Create, "Deployment web": Create, "ReplicaSet " + sets[0]: Create,
		"ConfigMap stays": Keep, "Namespace several": Keep})
	if p.Revision < before || p.Revision >= after || !p.Exact || time.Since(p.Time) > 10*time.Minute {
		t.Errorf("the moment is revision %d at %s, want one in [%d, %d)", p.Revision, p.Time, before, after)
	}
	if plan(t, c.job(t, "ns/several", "")).Changes() {
		t.Error("a second run has something to do")
	}
	c.delete(t, ns, "cm/a", "ns/several")
	says(t, undo(t, c.job(t, "ns/several", "")), map[string]string{"ConfigMap a": Create, "ConfigMap stays": Create,
		"ReplicaSet " + sets[0]: Create})
	c.expect(t, "cm/stays", ns, "data.v", "2")
	if plan(t, c.job(t, "ns/several", "")).Changes() {
		t.Error("a second run has something to do")
	}
	c.delete(t, ns, "cm/b")
	p = plan(t, c.job(t, "ns/several", ""))
	if len(p.with(Create)) != 1 || !strings.Contains(strings.Join(p.Notes, "\n"), "an earlier command deleted namespace/several") {
		t.Error("want only the last deletion, and a note about the one before")
	}
}

func ownedBy(o *object) string {
	return fmt.Sprintf("{metadata: {ownerReferences: [{apiVersion: %s, kind: %s, name: %s, uid: %s, controller: true}]}}", o.GetAPIVersion(),
		o.GetKind(), o.GetName(), o.GetUID())
}

func testDependents(t *testing.T, c *cluster) {
	const ns = "dependents"
	c.namespace(t, ns, join(password, configMap("other", "1"), configMap("grandchild", "1"),
		"{apiVersion: example.com/v1, kind: Vault, metadata: {name: main}, spec: {size: 3}}\n",
		"{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,"+
			" metadata: {name: token, annotations: {kubernetes.io/service-account.name: default}}}\n"))
	vault := c.get(t, "vault/main", ns)
	c.patch(t, "vault/main/status", ns, "{status: {sealed: true}}")
	c.patch(t, "secret/password", ns, ownedBy(vault))
	c.patch(t, "cm/grandchild", ns, ownedBy(c.get(t, "secret/password", ns)))
	c.delete(t, ns, "cm/other", "vault/main")
	c.await(t, "cm/grandchild", ns, false)
	says(t, plan(t, c.job(t, "secret/password", ns)), map[string]string{"Secret password": "create: without its owner, Vault main"})
	j := c.job(t, "vault1/main", ns)
	j.WithStatus = true
	p := undo(t, j)
	says(t, p, map[string]string{"Vault main": Create, "Secret password": Create, "ConfigMap grandchild": Create, "ConfigMap other": "absent"})
	if !strings.Contains(strings.Join(p.Notes, "\n"), "configmap/other -n dependents") {
		t.Errorf("the notes do not name what was deleted with it: %q", p.Notes)
	}
	if a, b := c.owned(t, "secrets", ns, c.get(t, "vault/main", ns)), c.owned(t, "cm", ns, c.get(t, "secret/password", ns)); len(a) != 1 ||
		len(b) != 1 {
		t.Errorf("the Vault owns %v, and the Secret %v", a, b)
	}
	c.expect(t, "vault/main", ns, "status.sealed", "true")

	c.expect(t, "secret/token", ns, "data.namespace", "ZGVwZW5kZW50cw==")
	c.patch(t, "secret/token", ns, "{data: {token: b2xk}}")
	c.delete(t, ns, "secret/token")
	says(t, undo(t, c.job(t, "secret/token", ns)), map[string]string{"Secret token": "create: new token"})
	if c.value(t, "secret/token", ns, "data.token") == "b2xk" {
		t.Error("the old token is back")
	}
	if _, err := tryPlan(t, c.job(t, "cm/never", ns)); !errors.As(err, new(etcd.RefusedError)) {
		t.Errorf("an object that never existed: %v", err)
	}
}

func testDefinition(t *testing.T, c *cluster) {
	const widget = "{apiVersion: example.com/v1, kind: Widget, metadata: {name: w}, spec: {size: 3}}\n"
	c.apply(t, "", crd("Widget"))
	c.namespace(t, "widgets-a", widget)
	c.namespace(t, "widgets-b", widget)
	c.patch(t, "widget/w/status", "widgets-a", "{status: {ready: true}}")
	c.patch(t, "widget/w/status", "widgets-b", "{status: {ready: false}}")
	c.delete(t, "widgets-b", "widget/w", "crd/widgets.example.com")
	c.await(t, "crd/widgets.example.com", "", false)
	_, err := tryPlan(t, c.job(t, "widgets.example.com/w", "widgets-a"))
	if refused, is := errors.AsType[etcd.RefusedError](err); !is || !strings.Contains(refused.Next, "/widgets.example.com") {
		t.Errorf("an object without its definition: %v", err)
	}
	p := plan(t, c.job(t, "crd/widgets.example.com", ""))
	says(t, p, map[string]string{"Widget w": "skip: --include widgets.example.com"})
	says(t, undo(t, c.anyway(t, p, "Widget w")), map[string]string{"Widget w": "create: --with-status"})
	c.expect(t, "widget/w", "widgets-a", "spec.size", "3")
	c.expect(t, "widget/w", "widgets-b", "spec.size", "3")
}

func testAddresses(t *testing.T, c *cluster) {
	const ns = "addresses"
	c.namespace(t, ns, join(service("a", "type: NodePort, clusterIP: 10.96.0.50, ports: [{port: 80, nodePort: 30050}]"),
		service("b", "type: NodePort, clusterIP: 10.96.0.51, ports: [{port: 80, nodePort: 30051}]")))
	c.delete(t, ns, "svc/a", "svc/b")
	c.apply(t, "default", service("early", "clusterIP: 10.96.0.50, ports: [{port: 80}]"))
	p := plan(t, c.job(t, "ns/addresses", ""))
	c.apply(t, "default", service("late", "type: NodePort, ports: [{port: 80, nodePort: 30051}]"))
	testenv.Check(t, p.Apply(t.Context(), progress(t)))
	says(t, p, map[string]string{"Service a": "create: 10.96.0.50 is TAKEN by Service default/early",
		"Service b": "create: 30051 was refused"})
	if a, b := addressNames(c.get(t, "svc/a", ns)), addressNames(c.get(t, "svc/b", ns)); !strings.Contains(a, "30050") ||
		!strings.Contains(b, "10.96.0.51") {
		t.Errorf("what was free did not come back: %s; %s", a, b)
	}
}

func testTerminating(t *testing.T, c *cluster) {
	const ns = "stuck"
	c.namespace(t, ns, join(configMap("held", "1"), configMap("plain", "1")))
	c.patch(t, "cm/held", ns, "{metadata: {finalizers: [example.com/hold]}}")
	c.delete(t, "", "ns/stuck")
	c.await(t, "cm/plain", ns, false)
	c.patch(t, "cm/held", ns, `{data: {v: "changed by the finalizer"}}`)
	_, err := tryPlan(t, c.job(t, "cm/plain", ns))
	if refused, is := errors.AsType[etcd.RefusedError](err); !is || refused.Next != "quorate undo namespace/stuck" {
		t.Errorf("an object in a terminating namespace: %v", err)
	}
	j := c.job(t, "ns/stuck", "")
	j.Timeout = 0
	p := plan(t, j)
	says(t, p, map[string]string{"ConfigMap held": "create: finalizer example.com/hold"})
	testenv.Eventually(t, patience, "the finalizer to be named", func() error {
		if err := p.Apply(t.Context(), progress(t)); err == nil || !strings.Contains(err.Error(), "example.com/hold") {
			return fmt.Errorf("the error is %v", err)
		}
		return nil
	})
	c.expect(t, "cm/held", ns, "metadata.finalizers", "[example.com/hold]")
	p = plan(t, c.job(t, "ns/stuck", ""))
	c.patch(t, "cm/held", ns, "{metadata: {finalizers: null}}")
	testenv.Check(t, p.Apply(t.Context(), progress(t)))
	c.expect(t, "cm/held", ns, "data.v", "1")
}
