package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/finding"
)

// hostSettings checks the settings that are on the hosts rather than in the cluster file: static pod manifests and adopted units.
func (l *checker) hostSettings() {
	for _, id := range l.ob.Goal.IDs() {
		for v, want := range l.ob.Goal.Hosts[id].Services {
			v := model.Component(v)
			switch is := l.ob.Facts[id].Services[v]; {
			case want == nil || !is.Installed || l.ob.Goal.Want.Hosts[id].Pinned != "":
			case want.Made != nil && (v != model.Etcd || is.Version != l.etcd):
				l.pod(id, v, is, want)
			case !want.IsAdopted():
			case strings.HasPrefix(v.String(), "kube") && is.Version != l.To, v == model.Etcd && want.Version != "" && is.Version != l.etcd:
				l.unit(id, v, is)
			}
		}
	}
}

func (l *checker) pod(id model.HostID, v model.Component, is service.State, want *service.Service) {
	if is.Up && !is.Told && !slices.Contains(l.ob.OnDocker(), id) { // Docker has a finding of its own
		l.note(finding.Error, "images", "reference images by tag, without a digest, and keep containerd's state directory at its default path",
			"the runtime of %s does not report the version of %s, so its restart could be considered complete too early", id, v)
	}
	if l.ob.Have.Origins.AdoptedKubeadm() {
		l.manifest(id, v, is, want)
	}
}

// manifest checks that an adopted manifest can be edited, and that the new version knows its flags.
func (l *checker) manifest(id model.HostID, v model.Component, is service.State, want *service.Service) {
	pod, err := edit.ReadPod(is.Manifest)
	if err != nil {
		l.note(finding.Error, "flags", "rewrite the manifest in kubeadm's format", "%s on %s cannot be edited: %v", want.Path(), id, err)
		return
	}
	l.image(pod.Image(), want.Made.Image)
	const delay = "shutdown-delay-duration"
	if v == model.APIServer && len(l.ob.Have.Serving()) > 1 && !pod.Flags().Has(delay) && want.Made.Flags[delay] == "" {
		settings := delay + ": 2s"
		if grace := "shutdown-watch-termination-grace-period"; !release.NotYet(v.String(), l.running(), grace) {
			settings += " and " + grace + ": 1s"
		}
		l.note(finding.Warning, "flags", "apply "+settings+" first, in spec.components.kube-apiserver.extraArgs",
			"API servers exit before load balancers notice, so some requests may fail")
	}
	args := arguments(v, pod.Flags())
	for flag := range want.Made.Flags { // the cluster file overrides these
		delete(args, flag)
	}
	l.flags(in("the manifests, through spec.components.%s.extraArgs ([] removes a flag)", v), v.String(), args, nil)
}

// image checks that a running image is from the same repository as the one that quorate provides, because an upgrade changes only the
// tag.
func (l *checker) image(is, brought string) {
	if service.SameImage(is, brought) {
		return
	}
	name, _ := service.SplitImage(is)
	ours, _ := service.SplitImage(brought)
	fix := "set spec.adopted.imageRepository to " + path.Dir(name)
	if path.Base(ours) == "etcd" {
		fix = "set spec.adopted.etcdImage to " + name
	} else if path.Base(name) != path.Base(ours) {
		fix = "rename the image " + name + " to " + ours + " where it is used"
	}
	l.note(finding.Error, "images", fix, "the cluster runs images from %s, and the new ones would be those of %s", path.Dir(name),
		path.Dir(ours))
}

// arguments returns the flags, except for those that quorate migrates itself.
func arguments(v model.Component, flags edit.Flags) map[string]spec.Values {
	args := map[string]spec.Values{}
	for _, name := range flags.Names() {
		args[name] = slices.DeleteFunc(flags.Get(name), func(value string) bool { return release.Migrated(v.String(), name, value) })
	}
	return args
}

func (l *checker) unit(id model.HostID, v model.Component, is service.State) {
	var config map[string]any
	if is.Version == "" {
		l.note(finding.Error, "nodes", "make its unit run the binary directly",
			"%s on %s did not report its version and would not be upgraded", v, id)
		return
	}
	if v == model.Etcd && !lacksV2(is.Version) && lacksV2(l.etcd) {
		at, _ := l.firstWith("etcd", lacksV2)
		at.note(finding.Warning, "etcd", "first change any timer or cron job that uses them to etcdctl snapshot save (v3 API) and etcdutl",
			"upgrading etcd also replaces etcdctl, which from 3.6 lacks the v2 API and the commands backup, snapshot restore and "+
				"snapshot status, so backup scripts that use them fail")
	}
	if len(is.Argv) == 0 || yaml.Unmarshal([]byte(is.Config), &config) != nil {
		l.warnIfFailed("flags", fmt.Errorf("the settings of %s on %s could not be read", v, id))
		return
	}
	flags, f := edit.ReadArguments(is.Argv[1:]), l.ob.Facts[id]
	file := fmt.Sprintf("%s on %s", cmp.Or(flags.One("config"), "a configuration file"), id)
	args := arguments(v, flags)
	l.flags(in("the flags of %s on %s, and restart it", v, id), v.String(), args, nil)
	l.configuration(in("%s", file), config)
	if v == model.Kubelet && f.CgroupV1 && release.NoCgroupV1.In(l.To) && config["failCgroupV1"] != false &&
		flags.One("fail-cgroupv1") != "false" {
		at := l.before(release.NoCgroupV1).under("the kubelet does not start on cgroup v1, which these nodes use", string(id))
		at.note(finding.Error, "cgroups", "run `quorate roll --recipe cgroup-v2`; or set failCgroupV1: false in "+file,
			"%s uses cgroup v1, on which the kubelet does not start since %s", id, release.NoCgroupV1)
	}
	if f.ReadOnlyUsr && strings.HasPrefix(is.Argv[0], "/usr/") {
		l.note(finding.Error, "nodes", "move it to a writable directory", "%s on %s is read-only", is.Argv[0], id)
	}
}

// adoptedProxy checks the kube-proxy of an adopted kubeadm cluster.
func (l *checker) adoptedProxy(ctx context.Context, on model.HostID) error {
	var set appsv1.DaemonSet
	var text struct{ Data map[string]string }
	var config map[string]any
	// Each object is checked even if the other cannot be read.
	errSet := l.read(ctx, on, kubeapi.ProxyPath, &set)
	errConfig := l.read(ctx, on, "/api/v1/namespaces/kube-system/configmaps/kube-proxy", &text)
	err := cmp.Or(errSet, errConfig)
	if errors.Is(err, fs.ErrNotExist) { // something else replaces kube-proxy
		return nil
	}
	for _, c := range set.Spec.Template.Spec.Containers {
		if c.Name == "kube-proxy" {
			l.image(c.Image, l.ob.Goal.Base.ImageKubeProxy)
		}
	}
	errParse := yaml.Unmarshal([]byte(text.Data["config.conf"]), &config)
	l.configuration(in("the ConfigMap kube-system/kube-proxy"), config)
	return cmp.Or(err, errParse)
}
