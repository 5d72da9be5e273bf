package layout

import "quorate.dev/quorate/internal/model"

// DockerUnit is the name of Docker's unit.
const DockerUnit = "docker"

// PackagedContainerd is the binary of a distribution's containerd package.
const PackagedContainerd = "/usr/bin/containerd"

// WithDocker returns the layout of a host whose kubelet uses dockershim.
func (l Layout) WithDocker() Layout {
	l.Units[model.Containerd] = DockerUnit
	return l
}

// OnDocker reports whether the unit of the container runtime is Docker's.
func (l Layout) OnDocker() bool { return l.Unit(model.Containerd) == DockerUnit }
