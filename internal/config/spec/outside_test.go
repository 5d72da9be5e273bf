package spec

import (
	"strings"
	"testing"
)

// The endpoint of an external load balancer must not be a host of the cluster.
func TestOutside(t *testing.T) {
	const file = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: ENDPOINT
  loadBalancer: {kind: external}
  hosts:
    - {name: cp1, address: 192.0.2.11, internalAddress: 10.0.0.11, roles: [control-plane]}
`
	for endpoint, message := range map[string]string{
		"api.prod.example:6443": "", "192.0.2.100:443": "",
		"cp1:6443": "cp1 is a host of the cluster", "192.0.2.11:6443": "is a host of the cluster", "10.0.0.11:6443": "is a host of",
		"localhost:6443": "is a host of", "": "missing",
	} {
		_, _, err := Parse("cluster.yaml", []byte(strings.Replace(file, "ENDPOINT", endpoint, 1)))
		expectError(t, endpoint, err, message)
	}
}
