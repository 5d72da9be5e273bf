package inspect

import (
	_ "embed"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
)

//go:embed kubeletsettings.sh
var kubeletSettingsText string

// KubeletSettings are those of an adopted kubelet.
type KubeletSettings struct {
	Files      []edit.File // its configuration file and drop-ins, without their paths
	Flags      edit.Flags  // of the running process
	Edited     []string    // the fields that quorate has changed
	Changed    bool        // quorate has changed a field or a flag
	Unverified bool        // a change has been neither verified nor rolled back
}

func readKubeletSettings(frames map[string]string) (s KubeletSettings) {
	if words := Lines(frames["kubelet-arguments"]); len(words) > 0 {
		s.Flags = edit.ReadArguments(words[1:])
	}
	s.Edited = append(s.Edited, strings.Fields(frames["kubelet-edited"])...)
	s.Changed = strings.TrimSpace(frames["kubelet-changed"]) == "yes"
	s.Unverified = strings.TrimSpace(frames["kubelet-unverified"]) == "yes"
	for {
		text, found := frames["kubelet-config "+strconv.Itoa(len(s.Files))]
		if !found {
			return s
		}
		s.Files = append(s.Files, edit.File{Text: text})
	}
}
