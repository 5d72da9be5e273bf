package recovery

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed pods.sh
var podsScript string

// storedPod is a pod in a snapshot. It is empty if the pod is encrypted.
type storedPod struct {
	uid         string
	hostNetwork bool
}

// addPod records a stored pod.
func (c *contents) addPod(name string, stored []byte) {
	var pod corev1.Pod
	if kubeapi.DecodeStored(stored, &pod) != nil {
		c.pods[name] = storedPod{}
		return
	}
	c.pods[name] = storedPod{string(pod.UID), pod.Spec.HostNetwork}
	if version := apiServerVersion(pod); version != "" {
		c.apiServers = append(c.apiServers, version)
	}
}

// comparePods compares the pods that run on the nodes with the snapshot, and tells from what the restore does to them.
func (s Survey) comparePods(ctx context.Context, old contents, from *Source) {
	var stopped, newer, unlisted []string
	var mu sync.Mutex
	nodes := lists.Where(s.ob.LoggedIn(), func(id model.HostID) bool { return s.ob.Have.Hosts[id].Roles.Node() })
	host.Each(nodes, func(_ int, id model.HostID) {
		out, err := host.Query(ctx, s.hosts[id], host.Script{What: "list the running pods", Text: s.ob.Goal.Layout.Script(podsScript)})
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			unlisted = append(unlisted, fmt.Sprintf("Any pods on %s that are not in the snapshot; they could not be listed: %s", id,
				host.Reason(err, string(id))))
			return
		}
		on := func(pod string) string { return fmt.Sprintf("  %s on %s", pod, id) }
		lacking, later := old.sortPods(out.Text("pods"))
		stopped, newer = append(stopped, lists.Map(lacking, on)...), append(newer, lists.Map(later, on)...)
	})
	from.notes = append(from.notes, lists.Set(unlisted)...)
	if len(stopped) > 0 {
		from.notes = slices.Concat(from.notes, []string{"These running pods are not in the snapshot, so their kubelets will stop them:"},
			lists.Set(stopped))
	}
	if len(newer) > 0 && mayAllocateInEtcd(s.ob.Goal.File.Spec.Network.CNI) && s.ob.CNI().Plugin() != release.Flannel {
		from.afterwards = "The sandboxes of these pods are newer than the restored data. A network plugin that stores its IP address " +
			"allocations in the cluster, such as Calico, then has no record of their addresses, and may give them to other pods. With such " +
			"a plugin, delete these pods after the restore, and create again those that have no controller:\n" +
			strings.Join(lists.Set(newer), "\n")
	}
}

// mayAllocateInEtcd is false for the pod networks that are known to keep their address allocations on the nodes.
func mayAllocateInEtcd(cni string) bool {
	plugin, _ := release.Plugin(cni)
	return cni != spec.CNIBridge && plugin != release.Flannel
}

// sortPods reads the output of pods.sh. It returns the pods that are not in the snapshot, and those that are, but have got their address
// since.
func (c contents) sortPods(running string) (lacking, newer []string) {
	for line := range strings.Lines(running) {
		var dir string
		var since int64
		_, err := fmt.Sscan(line, &dir, &since)
		part := strings.Split(dir, "_")
		if err != nil || len(part) != 3 {
			continue
		}
		name := part[0] + "/" + part[1]
		switch pod, found := c.pods[name]; {
		case !found || pod.uid != "" && pod.uid != part[2]:
			lacking = append(lacking, name)
		case !pod.hostNetwork && !c.time.IsZero() && time.Unix(since+2, 0).After(c.time): // since is rounded down twice
			newer = append(newer, name)
		}
	}
	return lacking, newer
}
