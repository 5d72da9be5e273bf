package component

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// containerdConfig is the template of containerd's configuration, version 3 (docs/cri/config.md in containerd 2.x). Other settings keep
// their defaults. It disables tracing and the snapshotters that quorate's build lacks, which would only log that they are unavailable.
const containerdConfig = `# Written by quorate; changes are overwritten.
version = 3
root = '%[6]s'
state = '%[7]s'
disabled_plugins = [
  'io.containerd.snapshotter.v1.blockfile',
  'io.containerd.snapshotter.v1.devmapper',
  'io.containerd.snapshotter.v1.erofs',
  'io.containerd.tracing.processor.v1.otlp',
  'io.containerd.internal.v1.tracing',
]

[grpc]
  address = '%[1]s'

[plugins.'io.containerd.cri.v1.images']
  snapshotter = 'overlayfs'
  [plugins.'io.containerd.cri.v1.images'.pinned_images]
    sandbox = '%[2]s'
  # The default names two folders, and a pull reads neither (2.2.3).
  [plugins.'io.containerd.cri.v1.images'.registry]
    config_path = '%[8]s'

[plugins.'io.containerd.cri.v1.runtime']
  # Without CAP_SYS_RESOURCE a negative score cannot be set, and no pod starts.
  restrict_oom_score_adj = true
  [plugins.'io.containerd.cri.v1.runtime'.cni]
    bin_dirs = ['%[3]s']
    conf_dir = '%[4]s'
  [plugins.'io.containerd.cri.v1.runtime'.containerd]
    default_runtime_name = 'runc'
    [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc]
      runtime_type = 'io.containerd.runc.v2'
      [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]
        BinaryName = '%[5]s/runc'
        SystemdCgroup = true
`

// packagedConfig is the same for a distribution's containerd, in version 2, which containerd reads from 1.3 on.
const packagedConfig = `# Written by quorate; changes are overwritten.
version = 2
root = "%[5]s"
state = "%[6]s"

[grpc]
  address = "%[1]s"

[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "%[2]s"
  # Without CAP_SYS_RESOURCE a negative score cannot be set, and no pod starts.
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "%[7]s"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "%[3]s"
    conf_dir = "%[4]s"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      SystemdCgroup = true
`

// containerdSettings returns containerd's binary, its configuration, and additional lines for its unit.
func containerdSettings(in Inputs) (binary, config string, lines []string) {
	at, l := in.Layout.Containerd, in.Layout
	plugins, shared := l.CNI.Bin, l.CNI.Others[0] // the latter is where CNI plugins install their binaries
	if in.PackagedRuntime {
		// It searches only one directory. Links would dangle in the pods that install plugins there, so missing plugins are copied.
		lines = []string{"ExecStartPre=/bin/mkdir -p " + shared, "ExecStartPre=-/bin/cp -RLn " + plugins + "/. " + shared}
		config = fmt.Sprintf(packagedConfig, at.Socket, in.ImagePause, shared, l.CNI.Conf, at.Root, at.State, at.Registries)
		return layout.PackagedContainerd, config, lines
	}
	if !in.bridged() {
		plugins += "', '" + shared
	}
	config = fmt.Sprintf(containerdConfig, at.Socket, in.ImagePause, plugins, l.CNI.Conf, l.Bin, at.Root, at.State, at.Registries)
	if in.RuntimeDropIns != "" { // not for containerd 1, in which a drop-in replaces all settings of its plugin
		imports := fmt.Sprintf("\nimports = ['%s/*.toml'] # checksum %s\nroot = ", at.DropIns(), in.RuntimeDropIns)
		config = strings.Replace(config, "\nroot = ", imports, 1)
	}
	return l.Binary("containerd"), config, nil
}

// Containerd renders the container runtime of every node. Containers survive its restart, because the shims are daemonized and the unit
// has KillMode=process.
func Containerd(in Inputs) (service.Service, error) {
	if in.ImagePause == "" {
		return service.Service{}, fmt.Errorf("containerd on %s: no pause image is known; this is a bug in quorate", in.Self.Name)
	}
	at, l := in.Layout.Containerd, in.Layout
	binary, config, lines := containerdSettings(in)
	file := host.File{Path: at.Config, Content: []byte(config)}
	if in.RuntimeDropIns != "" { // the checksum may cover credentials
		file.Mode = 0o600
	}
	files, proxy := pullSettings(in)
	s := service.UnitService(l.Unit(model.Containerd), service.Unit{
		Cluster:     in.Cluster,
		Description: "containerd container runtime",
		Docs:        "https://containerd.io",
		Exec:        binary + " --config=" + at.Config,
		Service: append([]string{
			"Type=notify",
			// containerd finds the shim and runc through PATH.
			"Environment=PATH=" + l.Bin + ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
			"ExecStartPre=-/sbin/modprobe overlay",
			"Delegate=yes",
			"KillMode=process",
			"LimitNOFILE=1048576",
			"LimitNPROC=infinity",
			"LimitCORE=infinity",
			"TasksMax=infinity",
		}, append(lines, proxy...)...),
	}, nil, append(files, service.File{File: file})...)
	s.OOMScore = runtimeOOMScore
	s.Verify = append(s.Verify, []string{binary, "--config", "{}" + at.Config, "config", "dump"})
	return s, nil
}

// ListImages returns a command that prints the names of the images in a host's container runtime.
func ListImages(at layout.Layout) string {
	if at.CRIO {
		return `l=$($AT_BIN/crictl -r unix://$AT_CONTAINERD_SOCKET -i unix://$AT_CONTAINERD_SOCKET images) &&
		printf '%s\n' "$l" | awk 'NR > 1 && $2 != "<none>" { print $1 ":" $2 }'`
	}
	return "$AT_BIN/ctr -n k8s.io images ls -q"
}
