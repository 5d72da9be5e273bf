package service

import _ "embed"

// DockerSocket sets $docker to the endpoint of cri-dockerd if the kubelet uses it, and otherwise to "". The files are in the kubelet's
// order of precedence, because a migration to containerd may leave the old endpoint in one of them.
//
//go:embed docker.sh
var DockerSocket string
