//go:build lab && soak

package e2e

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/util/lists"
)

// soakDeployment is a web server on w1. It has a controller, so that drains and rotations may evict it.
const soakDeployment = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: soak}
spec:
  selector: {matchLabels: {app: soak}}
  template:
    metadata: {labels: {app: soak}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      terminationGracePeriodSeconds: 0
      containers: [{name: web, image: ` + testImage + `, imagePullPolicy: Never}]
`

// soakPod is the pod of that Deployment.
type soakPod struct {
	name, uid, container string
	revision             int64 // of its last change
}

func (s *soak) startPod(t *testing.T) {
	s.on(t, s.worker(), `PATH=$PATH:/opt/quorate/bin; ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	s.create(t, s.worker(), soakDeployment)
}

// pod waits until exactly one pod is running, and returns it.
func (s *soak) pod(t *testing.T) (pod soakPod) {
	eventually(t, "the pod is running", func() (err error) {
		pod, err = s.tryPod(t)
		return err
	})
	return pod
}

func (s *soak) tryPod(t *testing.T) (soakPod, error) {
	out, err := s.tryKubectl(t, s.worker(), "get", "pods", "--selector=app=soak", "--output=json")
	if err != nil {
		return soakPod{}, err
	}
	var all corev1.PodList
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		return soakPod{}, err
	}
	running := lists.Where(all.Items, func(p corev1.Pod) bool {
		return p.DeletionTimestamp == nil && len(p.Status.ContainerStatuses) == 1 && p.Status.ContainerStatuses[0].Ready
	})
	if len(running) != 1 {
		return soakPod{}, fmt.Errorf("%d of %d pods are ready", len(running), len(all.Items))
	}
	p := running[0]
	revision, err := strconv.ParseInt(p.ResourceVersion, 10, 64)
	return soakPod{p.Name, string(p.UID), p.Status.ContainerStatuses[0].ContainerID, revision}, err
}

// asPod calls the API through its Service, with the token and the CA that the kubelet has given to the pod with the UID $1.
const asPod = `cd /var/lib/kubelet/pods/"$1"/volumes/kubernetes.io~projected/kube-api-access-* &&
curl -sS --fail -m 3 --noproxy '*' --cacert ca.crt -H "Authorization: Bearer $(cat token)" https://10.96.0.1/api`

// podWorks waits until the pod serves a request and can use the API, and the worker's kube-proxy has learned of a new Service.
func (s *soak) podWorks(t *testing.T) {
	eventually(t, "the pod works", func() error {
		pod, err := s.tryPod(t)
		if err == nil {
			_, err = s.tryKubectl(t, s.worker(), "exec", pod.name, "--", "/quorate-test", "get", "http://localhost:8080")
		}
		if err == nil {
			_, err = s.try(t.Context(), s.worker(), asPod, pod.uid)
		}
		return err
	})
	service := s.kubectl(t, s.worker(), "create", "service", "clusterip", fmt.Sprint("at-", time.Now().UnixMilli()), "--tcp=80",
		"--output=jsonpath={.spec.clusterIP}")
	s.awaitScript(t, "kube-proxy learns of a new Service", s.worker(), `nft list ruleset | grep -qwF "$1"`, service)
}
