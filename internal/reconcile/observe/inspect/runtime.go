package inspect

import (
	_ "embed"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed package.sh
var packageText string

// ContainerdPackage describes the containerd of a host's distribution. Except for Used, it is read only on a new host that needs it.
type ContainerdPackage struct {
	Used    bool   // quorate's unit runs it
	Version string // of the installed package, or else of the one that apt would install; "" if unknown
	Edited  bool   // its configuration is not the package's
	Docker  bool   // Docker is running, and depends on it
}

var upstreamVersion = regexp.MustCompile(`\d+\.\d+\.\d+`)

// readRuntime completes the facts about the container runtime. With dockershim, that is Docker, whichever unit the layout names.
func (f *Facts) readRuntime(frames map[string]string) {
	p := service.Pairs(frames["containerd-package"], " ")
	f.Containerd = ContainerdPackage{Used: p["used"] != "", Version: upstreamVersion.FindString(p["version"]), Edited: p["edited"] != "",
		Docker: p["docker"] != ""}
	f.RuntimeDropIns, _, _ = strings.Cut(strings.TrimSpace(frames["containerd-drop-ins"]), " ")
	if f.Dockershim = strings.TrimSpace(frames["dockershim"]) != ""; !f.Dockershim {
		return
	}
	f.Images = lists.Map(f.Images, service.NormalImage) // Docker omits Docker Hub's name
	if docker := service.Read(frames, []service.Watch{{Name: layout.DockerUnit}})[layout.DockerUnit]; docker.Installed {
		f.Services[model.Containerd], f.DockerUnit = docker, true
	}
}
