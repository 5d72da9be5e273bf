package clone

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/util/lists"
)

// Servers returns the IP:port pairs in the arguments of a static pod, sorted. A pod that has both a client's server and API servers among
// them is that client's load balancer, such as one that programs IPVS.
func Servers(manifest string) (servers []string) {
	var pod corev1.Pod
	if yaml.Unmarshal([]byte(manifest), &pod) != nil || pod.Kind != "Pod" {
		return nil
	}
	for _, c := range pod.Spec.Containers {
		text := strings.Join(slices.Concat(c.Command, c.Args), " ")
		for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" \n=,/\"'", r) }) {
			if server, err := netip.ParseAddrPort(word); err == nil {
				servers = append(servers, server.String())
			}
		}
	}
	return lists.Set(servers)
}
