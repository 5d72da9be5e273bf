//go:build lab

package e2e

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// busyWorkload is a Deployment with two pods on cp2. Its parameters are a name, and the arguments of the test image.
const busyWorkload = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: busy}
spec:
  replicas: 2
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: cp2}
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      containers: [{name: app, image: "` + testImage + `", imagePullPolicy: Never, args: [%[2]s]}]
`

const busyJob = `
apiVersion: batch/v1
kind: Job
metadata: {name: report, namespace: busy}
spec:
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: cp2}
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      containers: [{name: job, image: "` + testImage + `", imagePullPolicy: Never, args: [sleep]}]
`

// testNoFalseAlarms rolls a node while other people scale, roll out and delete its workloads, a Job ends, and pods crash as before.
func testNoFalseAlarms(t *testing.T, c *cluster) {
	kubectl := func(args ...string) { c.kubectl(t, "cp1", append([]string{"-n", "busy"}, args...)...) }
	for _, h := range c.of("") {
		c.on(t, h, `PATH=$PATH:/opt/quorate/bin; ctr -n k8s.io images import --local "$1"`, images)
	}
	kubectl("create", "namespace", "busy")
	for name, args := range map[string]string{"scaled": "serve", "updated": "serve", "deleted": "serve", "crashing": "wrong"} {
		c.create(t, "cp1", fmt.Sprintf(busyWorkload, name, args))
	}
	c.create(t, "cp1", busyJob)
	c.awaitKubectl(t, "the pods run", "cp1", "-n", "busy", "wait", "pods", "-l", "app!=crashing", "--for=condition=Ready")
	eventually(t, "the others crash-loop", func() error {
		looping := c.kubectl(t, "cp1", "-n", "busy", "get", "pods", "-o", "jsonpath={..containerStatuses[?(@.restartCount>2)].name}")
		if looping != "app app" {
			return fmt.Errorf("restarted three times: %q", looping)
		}
		return nil
	})

	args := []string{"cp2", "--reboot", "never", "--accept-outage", "--ready-timeout=2m",
		"--command", "until rm /run/e2e-go 2>/dev/null; do sleep 0.2; done"}
	c.roll(t, append(args, "--dry-run")...).want(t, 2).says(t, "already not working", "deployment/busy/crashing")

	r := c.beginTo(t, append([]string{"roll"}, args...)...)
	r.reachesStep(t, "script", "cp2")
	kubectl("scale", "deployment/scaled", "--replicas=1")
	kubectl("rollout", "restart", "deployment/updated")
	kubectl("delete", "deployment/deleted")
	kubectl("patch", "job/report", "-p", `{"spec": {"activeDeadlineSeconds": 1}}`)
	c.on(t, "cp2", "touch /run/e2e-go")

	if code := r.end(); code != 0 {
		t.Fatalf("roll: exit %d\n%s%s", code, timeline(r.seen), said(r))
	}
	kubectl("delete", "namespace", "busy")
}

// testLossStopsOtherCommands has a replica that cannot start again. That must stop a series of drills, and a roll; and the stopped roll
// must hold up a reboot of another node.
func testLossStopsOtherCommands(t *testing.T, c *cluster) {
	for _, h := range c.controlPlanes() {
		c.on(t, h, `PATH=$PATH:/opt/quorate/bin; ctr -n k8s.io images import --local "$1" && install -d -o 4242 /srv/ledger`, images)
	}
	c.create(t, "cp1", ledgerDeployment)
	awaitReplicas := func() {
		c.awaitKubectl(t, "all replicas are ready", "cp1", "wait", "deployment/ledger", "--for=jsonpath={.status.readyReplicas}=3")
	}
	drill := func(names ...string) result {
		c.awaitDrillable(t, names[0])
		return c.drill(t, append([]string{"run", "--yes", "--for=1s", "--accept-outage", briefChecks}, names...)...)
	}
	awaitReplicas()

	c.on(t, "cp2", "mv /srv/ledger /srv/moved") // the running pod keeps its mount
	boot := c.on(t, "cp3", "cat /proc/sys/kernel/random/boot_id")
	drill("reboot@cp2", "reboot@cp3").want(t, 1).says(t, "--accept-loss", "deployment/default/ledger")
	c.on(t, "cp2", "mv /srv/moved /srv/ledger")
	awaitReplicas()

	c.roll(t, "cp2", "--command", "mv /srv/ledger /srv/moved", briefChecks).want(t, 1).says(t, "deployment/default/ledger")
	drill("reboot@cp3").want(t, 3).says(t, "a roll has not finished with this node")
	c.on(t, "cp3", `grep -qx "$1" /proc/sys/kernel/random/boot_id`, boot)

	before := file(t, c.File)
	c.edit(t, func(f *spec.Cluster) { f.Spec.PKI.CADays = 7300 })
	c.rotate(t, "ca", "--extend", "--restart-pods").want(t, 3).says(t, "a roll has not finished with this node")
	testenv.WriteFile(t, c.File, before, 0o644)

	c.abandonRoll(t)
	c.kubectl(t, "cp1", "delete", "deployment/ledger", "--cascade=foreground")
}

// testControllersRollBack disables a controller of an adopted cluster.
func testControllersRollBack(t *testing.T, c *cluster) {
	const usual = "*,bootstrapsigner,tokencleaner"
	flag := harmfulSetting{component: "kube-controller-manager", key: "controllers"}
	flag.set(t, c, spec.Values{"-deployment-controller," + usual})

	c.rollsBack(t, flag.component, "no controller has created the pod")
	for _, h := range c.controlPlanes() {
		c.awaitScript(t, "the controller manager runs as before on "+h, h, runsWithout, flag.component, "-deployment-controller")
	}

	flag.set(t, c, spec.Values{usual})
	c.converge(t)
}

// testSchedulerRollsBack renames the only scheduler of a created cluster, in its configuration file.
func testSchedulerRollsBack(t *testing.T, c *cluster) {
	before := file(t, c.File)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.KubeSchedulerConfiguration = map[string]any{"profiles": []any{map[string]any{"schedulerName": "batch"}}}
	})

	c.rollsBack(t, "kube-scheduler", "no scheduler has acted")

	testenv.WriteFile(t, c.File, before, 0o644)
	c.converge(t)
	c.on(t, "cp1", `! ls /etc/quorate | grep -e rollback -e baseline`)
}

// rollsBack applies a setting that harms only a leader. quorate is killed after the first host, and resumes as on another machine.
// Without any further command, a new Deployment must then get a scheduled pod.
func (c *cluster) rollsBack(t *testing.T, component, evidence string) {
	c.begin(t, briefChecks).killedAfter(t, "run-"+component)
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Log(c.apply(t, briefChecks).want(t, 1).says(t, evidence, "is restarting with its previous settings").err)

	c.kubectl(t, "cp1", "create", "deployment", "later", "--image="+testImage)
	c.awaitKubectl(t, "its pod is scheduled", "cp1", "wait", "pods", "-l", "app=later", "--for=condition=PodScheduled")
	c.kubectl(t, "cp1", "delete", "deployment/later", "--cascade=foreground")
}
