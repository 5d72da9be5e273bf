package goal

import (
	_ "embed"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/render/component"
)

//go:embed names.sh
var namesScript string

// namesUnit runs after the cloud-init stage that writes the hosts file, whose name depends on the version of cloud-init.
const namesUnit = `[Unit]
Description=Enter the cluster's names into the hosts file after cloud-init
Documentation=https://quorate.dev
X-Quorate=%s
After=cloud-init.service cloud-init-network.service
Before=%s %s

[Service]
Type=oneshot
ExecStart=/bin/sh %s %s
`

// keepNames returns the files that restore quorate's block in the hosts file after cloud-init has run. It does not check whether
// cloud-init rewrites that file, because user data decides that and may change on any boot. cloud-init's templates are left alone,
// because unattended-upgrades holds back a package whose files were edited.
func keepNames(in component.Inputs, block string) []host.File {
	if block == "" {
		return nil
	}
	at := in.Layout
	return []host.File{
		ownFile(at.Own.Names, fmt.Sprintf("export block='%s' door=%s\n%s", block, layout.Loopback, namesScript)),
		ownFile(at.Own.NamesUnit, fmt.Sprintf(namesUnit, in.Cluster, at.Service(model.Kubelet), at.Service(model.KubeProxy), at.Own.Names,
			HostsPath)),
		ownFile(at.Own.NamesHook, "[Unit]\nWants="+path.Base(at.Own.NamesUnit)+"\n"),
	}
}
