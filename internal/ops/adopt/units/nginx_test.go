package units

import (
	"encoding/base64"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

const renamedCommand = "/etc/lb/sbin/lb -c /data/k8s/kube-nginx/kube-nginx.conf -p /etc/lb"

func TestNginxIsFoundByItsTitle(t *testing.T) {
	got := runningIn(t, "/etc/lb/sbin/lb", "nginx: master process "+renamedCommand, "lb.service", "")
	if !strings.HasPrefix(got, "nginx 7 lb.service /etc/lb/sbin/lb ") {
		t.Errorf("got %q", got)
	}
	if got := runningIn(t, "/bin/pgrep", "pgrep\x00nginx: master process", "cron.service", ""); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestRenamedNginx(t *testing.T) {
	title := base64.StdEncoding.EncodeToString([]byte("nginx: master process " + renamedCommand + "\x00"))
	more := map[string]string{"running": "kube-apiserver 11 kube-apiserver.service /opt/k8s/bin/kube-apiserver\n" +
		"etcd 12 kube-etcd.service /opt/k8s/bin/etcd\nnginx 13 lb.service /etc/lb/sbin/lb " + title + "\nnginx 14 ingress.service /bin/web\n",
		"unit lb.service": "FragmentPath=/lb.service\n", "file /lb.service": "[Service]\nExecStart=" + renamedCommand + "\n"}
	text, report := adoptOne(t, more)
	testenv.Contains(t, text, "kind: nginx\n", "front-door: lb\n")
	if strings.Contains(report, "flags that differ") {
		t.Error(report)
	}

	more["balancer /data/k8s/kube-nginx/kube-nginx.conf"] = strings.Replace(file(t, "kube-nginx.conf"), "*:8443", "127.0.0.1:6443", 1)
	text, _ = adoptOne(t, more)
	testenv.Contains(t, text, "kind: nginx\n", "front-door: lb\n")
}
