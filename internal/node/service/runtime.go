package service

import _ "embed"

// DockerSocket sets $docker to the endpoint of cri-dockerd if the kubelet uses it, and otherwise to "". The files are in the kubelet's
// order of precedence, because a migration to containerd may leave the old endpoint in one of them.
//
//go:embed docker.sh
var DockerSocket string

// DockershimFunctions defines `find_dockershim`, and the functions that use its result.
//
//go:embed dockershim.sh
var DockershimFunctions string

// DockershimState lists the paths that dockershim leaves behind, and that `find_dockershim` looks for.
const DockershimState = "/var/run/dockershim.sock /var/lib/dockershim"

// dockershim sets $dockershim. It needs the layout's variables.
var dockershim = DockershimFunctions + "find_dockershim $UNIT_KUBELET.service $AT_KUBELET_FLAGS $AT_KUBELET_INSTANCE $AT_KUBELET_CONFIG\n"

//go:embed runtime.sh
var runtimeText string

// Runtime finds the client of the kubelet's container runtime, and sets either $crictl or $dockershim to it; both are "" if the host has
// none. It defines `all_pods`, `static_pods`, `delete_pods` and `pod_pid`, which work with either, and the functions of Workloads. It needs
// the layout's variables.
var Runtime = DockerSocket + dockershim + Workloads + runtimeText
