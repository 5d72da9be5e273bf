package observe

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// systemState returns the state of a host's system settings.
func systemState(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
	adopted := want.Origin.Found()
	switch {
	case !adopted && !slices.ContainsFunc(want.System.Files, func(file host.File) bool { return f.Sums[file.Path] != "" }):
		return model.NotInstalled()
	case !adopted || want.System.HostsBlock != "":
		return settings(want, f)
	case want.Origin == model.FoundUnits && f.HostsBlock != "": // such a host needs a block in its hosts file only for new nodes
		return model.Valid(model.Unwanted)
	}
	return want.System.State()
}

// settings compares the files and sysctls that quorate sets.
func settings(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
	sums := map[string]string{goal.HostsPath: f.HostsSum}
	for _, file := range want.System.Files {
		sums[file.Path] = f.Sums[file.Path]
	}
	digest := service.DiskDigest(sums)
	for k, v := range want.System.Sysctls {
		if f.Sysctls[k] != v {
			return model.Invalid(digest).Because(fmt.Sprintf("%s is %s", k, cmp.Or(f.Sysctls[k], "not set")))
		}
	}
	return model.Valid(digest)
}
