package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiruntime "k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/util/wait"
)

// serviceAddress is the address of the kubernetes Service in a lab.
const serviceAddress = "10.96.0.1:443"

// pod is a real pod on the worker. Dial opens sockets in its network namespace, so their packets take the same path as those of its
// containers: the node forwards them, and its own processes do not see these sockets.
type pod struct {
	host.Host
	network *os.File
}

// startPod creates the pod, and waits until it has an address.
func (c *cluster) startPod(ctx context.Context, sc *drill.Setup) (*pod, error) {
	api := c.drills.Engine.AnyAPI(ctx, sc.Observation)
	if api == nil || sc.DNSImage == "" {
		return nil, fmt.Errorf("the cluster is not ready for a pod: %s", strings.Join(sc.Flaws, "; "))
	}
	p := &corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "bench-faults"},
		Spec:       corev1.PodSpec{NodeName: "w1", Containers: []corev1.Container{{Name: "idle", Image: sc.DNSImage}}}}
	err := api.Apply(ctx, []apiruntime.Object{p})
	for end := time.Now().Add(time.Minute); err == nil && time.Now().Before(end) && wait.Sleep(ctx, 250*time.Millisecond); {
		err = api.Read(ctx, "/api/v1/namespaces/kube-system/pods/"+p.Name, nil, p)
		if dir := processOf(p); dir != "" {
			network, err := os.Open(dir + "/ns/net")
			return &pod{c.drills.Hosts["w1"], network}, err
		}
	}
	return nil, cmp.Or(err, ctx.Err(), errors.New("the pod did not start within a minute"))
}

// processOf returns the /proc directory of a process in the pod's cgroup and network, or "".
func processOf(p *corev1.Pod) string {
	has := func(file, text string) bool {
		all, _ := os.ReadFile(file)
		return text != "" && strings.Contains(strings.ReplaceAll(string(all), "_", "-"), text)
	}
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		if has(dir+"/cgroup", string(p.UID)) && has(dir+"/net/fib_trie", p.Status.PodIP) {
			return dir
		}
	}
	return ""
}

// Dial connects to an IP address from the pod, with the timeouts of client-go.
func (p *pod) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer own.Close()
	if err := unix.Setns(int(p.network.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, fmt.Errorf("enter the pod's network: %w", err)
	}
	defer func() {
		if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other goroutines would run in the pod's network
		}
	}()
	return (&net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}).DialContext(ctx, network, address)
}
