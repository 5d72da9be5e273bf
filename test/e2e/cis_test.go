//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/check/cis"
	"quorate.dev/quorate/internal/util/testenv"
)

// cisBenchmark checks that every automated check of the CIS benchmark passes, and that docs/security.md explains each manual one that
// does not.
func cisBenchmark(t *testing.T, c *cluster) {
	docs := testenv.ReadFile(t, "../../docs/security.md")
	r := run(t, c.dir, "doctor", "cis", "-f", filepath.Base(c.File), "-o", "json")
	var got cis.Report
	if err := json.Unmarshal([]byte(r.out), &got); err != nil {
		t.Fatalf("%v\n%s\n%s", err, r.out, r.err)
	}
	for _, o := range got.Checks {
		switch {
		case o.Automated && o.Result != cis.Pass && o.Result != cis.NotApplicable:
			t.Errorf("%s %s: %+v", o.ID, o.Title, o.On)
		case (o.Result == cis.Fail || o.Result == cis.Review) && !strings.Contains(string(docs), "\n| "+o.ID+" |"):
			t.Errorf("%s %s: %+v, and docs/security.md says nothing about it", o.ID, o.Title, o.On)
		}
	}
	if len(got.Hosts) != len(c.of("")) || got.Counts.Pass < 60 {
		t.Errorf("%d hosts, %+v", len(got.Hosts), got.Counts)
	}
	r.want(t, 0)
	// A weakened permission is reported for its host.
	w := c.workers()[0]
	c.on(t, w, `chmod 644 /var/lib/kubelet/config.yaml`)
	run(t, c.dir, "doctor", "cis", "-f", filepath.Base(c.File)).want(t, 1).says(t, "error: "+w+": If the kubelet config.yaml",
		": /var/lib/kubelet/config.yaml 644 [4.1.9]")
	c.on(t, w, `chmod 600 /var/lib/kubelet/config.yaml`)
}

// confinement checks that services run as dedicated users, with a systemd-analyze exposure level of at most 3.0 out of 10.
func confinement(t *testing.T, c *cluster) {
	out := c.on(t, c.controlPlanes()[0], `for u in etcd kube-apiserver kube-controller-manager kube-scheduler kube-nginx quorate-lb; do
	[ -e /etc/systemd/system/$u.service ] || continue
	echo "$u $(systemd-analyze security --no-pager $u.service | sed -n 's/.*xposure level for .*: \([0-9.]*\) .*/\1/p')" \
		"$(ps -o user:32= -p "$(systemctl show -p MainPID --value $u)")"
done`)
	seen := 0
	for line := range strings.Lines(out) {
		var unit, user string
		var exposure float64
		if _, err := fmt.Sscan(line, &unit, &exposure, &user); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		seen++
		if unit == "kube-nginx" || unit == "quorate-lb" {
			unit = "kube-lb" // the load balancers share one user
		}
		if exposure > 3 || user != unit {
			t.Errorf("%s has the exposure %.1f and runs as %s", unit, exposure, user)
		}
	}
	want := 4
	if c.isKubeadm(t) {
		want = 1 // the load balancer; the control plane runs as static pods
	}
	if seen < want {
		t.Errorf("only %d of the services were seen: %s", seen, out)
	}
}
