package service

// DockerSocket sets $docker to the endpoint of cri-dockerd if the kubelet uses it, and otherwise to "". The files are in the kubelet's
// order of precedence, because a migration to containerd may leave the old endpoint in one of them.
const DockerSocket = `docker=$(sed -nE '/^[^#]*(container-runtime-endpoint|containerRuntimeEndpoint)"?[:= ]/ {
	s,^[^#]*ndpoint[^/]*/*(/[-./_[:alnum:]]*cri-dockerd[-./_[:alnum:]]*).*,unix://\1,p
	q
}' $AT_KUBELET_FLAGS $AT_KUBELET_INSTANCE $AT_KUBELET_CONFIG 2>/dev/null) || true
`
