package service

import (
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

// HasRead reports whether the running process of a static pod, which has no stamp, has loaded the desired configuration. sums holds the
// SHA-256 of the files on disk. The command line must match, and every file that is read only at startup must have the desired content
// and be unchanged since then. That is judged by ctime, which no copying tool can set back. An inconclusive result is unknown, and does
// not cause a restart.
func (s Service) HasRead(at State, sums map[string]string) model.Known[bool] {
	if len(at.Argv) == 0 || at.Started.IsZero() {
		return model.Unknown[bool]("the command line of its process cannot be read")
	}
	if at.Version != "" && s.Version != "" && at.Version != release.Binary(s.Version) {
		return model.Is(false).Because("its pod has a different image")
	}
	if at.Read != s.Made.Mark {
		return model.Is(false).Because("its pod has different volumes, environment or patches")
	}
	if !slices.Equal(s.Made.lines(s.comparedFlags(flagsOf(at.Argv))), s.Made.lines(s.Made.Flags)) {
		return model.Is(false).Because("its process has a different command line")
	}
	var paths []string
	for _, f := range s.Rendered() {
		if sums[f.Path] != host.Sum(f.Content) && !s.cold(f.Path) {
			return model.Is(false).Because(f.Path + " differs from the desired content")
		}
		if !s.cold(f.Path) {
			paths = append(paths, f.Path)
		}
	}
	return at.readBefore(slices.Concat(paths, s.Made.Reads))
}

// HasReadOnce reports whether the running process has loaded the current content of the files in s.Once.
func (s Service) HasReadOnce(at State) model.Known[bool] {
	if at.Started.IsZero() {
		return model.Unknown[bool]("its start time is not known")
	}
	return at.readBefore(s.Once)
}

func (s Service) cold(path string) bool {
	return slices.ContainsFunc(s.Files, func(f File) bool { return f.Path == path && f.Cold })
}

// RestartIfRunning returns shell code that restarts a running service, so that it rereads the files in s.Once.
func (s Service) RestartIfRunning() string {
	if k, is := s.Kind.(PodKind); is {
		return k.signal(s.Name)
	}
	return "systemctl try-restart " + s.Name + ".service"
}
