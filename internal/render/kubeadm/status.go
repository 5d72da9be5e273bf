package kubeadm

import (
	"cmp"
	"fmt"
	"strconv"

	"sigs.k8s.io/yaml"
)

// WithAPIEndpoint returns a ClusterStatus with a node's API server, or without it if address is "". An empty text stays empty.
func WithAPIEndpoint(text []byte, node, address, port string) ([]byte, error) {
	var status struct {
		APIVersion   string                 `json:"apiVersion"`
		Kind         string                 `json:"kind"`
		APIEndpoints map[string]APIEndpoint `json:"apiEndpoints"`
	}
	number, err := strconv.ParseInt(port, 10, 32)
	if err := cmp.Or(err, yaml.Unmarshal(text, &status)); err != nil {
		return nil, fmt.Errorf("edit kubeadm's ClusterStatus: %w", err)
	}
	if status.Kind == "" || status.APIEndpoints[node].AdvertiseAddress == address {
		return text, nil
	}
	if status.APIEndpoints == nil {
		status.APIEndpoints = map[string]APIEndpoint{}
	}
	if delete(status.APIEndpoints, node); address != "" {
		status.APIEndpoints[node] = APIEndpoint{AdvertiseAddress: address, BindPort: int32(number)}
	}
	return yaml.Marshal(status)
}
