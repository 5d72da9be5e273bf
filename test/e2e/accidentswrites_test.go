//go:build lab

package e2e

import (
	"regexp"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// writesAccidents keep the cluster from accepting writes.
var writesAccidents = []accident{
	{name: "etcd is full of objects", check: "etcd", says: "led by secrets in kube-public",
		unrecorded: "its Secrets take megabytes",
		cause: func(t *testing.T, c *cluster) {
			c.setEtcdQuota(t, "25000000")
			c.apply(t, "--accept-outage").want(t, 0)
			by("cp1", `head -c 900000 /dev/urandom >/root/report; i=0
while [ $i -lt 60 ] && k -n kube-public create secret generic report-$i --from-file=/root/report; do i=$((i + 1)); done`)(t, c)
		},
		meanwhile:  func(t *testing.T, c *cluster) { c.setEtcdQuota(t, "2147483648") },
		afterwards: by("cp1", `k -n kube-public delete secrets --all --wait=false; rm /root/report`)},
	{name: "etcd's own disk is full", only: "created", check: "disk", says: "/var/lib/etcd has 0 MiB",
		cause: by("cp1", `d=/var/lib/etcd; systemctl stop etcd; cp -a $d /root/etcd-data
mount -t tmpfs -o size=$(($(du -sm $d | cut -f1) + 250))m etcd $d; cp -a /root/etcd-data/. $d; rm -r /root/etcd-data
cat /dev/zero >$d/dump || true; systemctl start --no-block etcd`),
		meanwhile: by("cp1", `rm /var/lib/etcd/dump`),
		afterwards: func(t *testing.T, c *cluster) {
			by("cp1", `d=/var/lib/etcd; systemctl stop etcd; cp -a $d /root/etcd-data; umount $d
rm -r $d/member; cp -a /root/etcd-data/. $d; rm -r /root/etcd-data`)(t, c)
			c.apply(t).want(t, 0)
		}},
}

func (c *cluster) setEtcdQuota(t *testing.T, bytes string) {
	c.edit(t, func(f *spec.Cluster) {
		if f.Spec.Components == nil {
			f.Spec.Components = map[string]spec.Component{}
		}
		f.Spec.Components["etcd"] = spec.Component{ExtraArgs: map[string]spec.Values{"quota-backend-bytes": {bytes}}}
	})
}

// testWebhookRejectsRecords changes etcd while a webhook is down that matches every ConfigMap, and follows the advice of the failed apply.
func testWebhookRejectsRecords(t *testing.T, c *cluster) {
	c.admin(t)
	c.kubectl(t, "cp1", "version", "--client") // installs k
	by("cp1", `k create -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
- {name: policy.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: default, name: gone}},
  rules: [{operations: ["*"], apiGroups: [""], apiVersions: [v1], resources: [configmaps, secrets, nodes]}]}
END`)(t, c)
	c.setEtcdQuota(t, "3000000000")
	r := c.apply(t, "--accept-outage").want(t, 1).says(t, "policy.example.com fails closed")
	c.on(t, "cp1", `grep -qs 'quota-backend-bytes=[3]000000000' /proc/[0-9]*/cmdline`)
	advice := regexp.MustCompile("`kubectl( patch [^`]+)`").FindStringSubmatch(r.out + r.err)
	if advice == nil {
		t.Fatal(r.err)
	}
	by("cp1", "k"+advice[1])(t, c)
	c.apply(t).want(t, 0)
	c.kubectl(t, "cp1", "delete", "validatingwebhookconfiguration", "policy")
	c.nothingToDo(t)
}
