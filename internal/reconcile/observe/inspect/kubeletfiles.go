package inspect

import (
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/model"
)

//go:embed kubeletfiles.sh
var kubeletFilesText string

// KubeletFiles describes the files that a kubelet has lost. It is empty for a hand-written unit.
type KubeletFiles struct {
	Ran      bool     // a kubelet is installed, and has run on the host
	Lost     []string // the missing files that quorate can write
	Custom   []string // the missing files that an installer wrote, whose contents quorate does not know
	Runtimes []string // the running units of Docker and cri-dockerd, if the flags that would select them are missing too
}

func readKubeletFiles(frame string) KubeletFiles {
	by := map[string][]string{}
	for _, l := range Lines(frame) {
		key, value, _ := strings.Cut(l, " ")
		by[key] = append(by[key], value)
	}
	return KubeletFiles{Ran: by["ran"] != nil, Lost: by["lost"], Custom: by["custom"], Runtimes: by["runtime"]}
}

// wasNode reports whether the host has been a node with the kubelet that it has. When quorate removes a host, it disables the kubelet and
// deletes the marker file.
func (f Facts) wasNode() bool {
	return f.KubeletFiles.Ran && f.Uses == "" && (f.Marker != "" || f.Services[model.Kubelet].Boot == "enabled")
}
