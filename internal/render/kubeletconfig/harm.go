package kubeletconfig

import (
	"cmp"
	"path"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
)

// immutable are the settings that break a node's running pods if they change, although its kubelet stays up.
var immutable = []struct{ field, flag, unset, harm string }{
	{"staticPodPath", "pod-manifest-path", "", "stops the static pods"},
	{"cgroupDriver", "cgroup-driver", "cgroupfs", "needs a drain and a matching change to the container runtime"},
}

// Harm returns an error if the settings would change an immutable setting of a kubelet, whether through its field, its flag, or the
// removal of that flag.
func (s Settings) Harm(files []edit.File, flags edit.Flags) error {
	inFiles, err := Settings{}.effective(files, nil)
	if err != nil {
		return err
	}

	for _, setting := range immutable {
		inFile, _ := inFiles[setting.field].(string)
		was := cmp.Or(flags.One(setting.flag), inFile, setting.unset)

		will := was
		if value, named := s.Fields[setting.field]; named {
			inFile, _ = value.(string)
			will = inFile
		}
		switch values, named := s.Flags[setting.flag]; {
		case len(values) > 0:
			will = values[len(values)-1]
		case named:
			will = inFile
		}
		will = cmp.Or(will, setting.unset)

		if was != "" && path.Clean(will) != path.Clean(was) {
			return model.Problemf("the cluster file changes the kubelet's %s (--%s) from %q to %q, which %s",
				setting.field, setting.flag, was, will, setting.harm).
				WithFix("remove that setting from the file; or first make that change on the node yourself")
		}
	}
	return nil
}
