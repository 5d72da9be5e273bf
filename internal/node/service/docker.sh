# See DockerSocket in runtime.go.
docker=$(sed -nE '/^[^#]*(container-runtime-endpoint|containerRuntimeEndpoint)"?[:= ]/ {
	s,^[^#]*ndpoint[^/]*/*(/[-./_[:alnum:]]*cri-dockerd[-./_[:alnum:]]*).*,unix://\1,p
	q
}' $AT_KUBELET_FLAGS $AT_KUBELET_INSTANCE $AT_KUBELET_CONFIG 2>/dev/null) || true
