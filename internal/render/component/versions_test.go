package component_test

import (
	"fmt"
	"regexp"
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

// Few scenarios run the minor versions between that of the quick tier and the default.
func TestRemovedFlagsAndCgroupV1InEveryVersion(t *testing.T) {
	for minor := release.OldestCreatable; minor <= release.Minor(release.Latest()); minor++ {
		version := fmt.Sprintf("v1.%d.0", minor)
		in := componenttest.Prod("cp1")
		in.Spec.Kubernetes.Version = version
		in.CgroupV1 = true

		for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy} {
			noRemovedFlags(t, v, version, mustRender(t, component.Table[v].Render, in).Unit)
		}
		if release.NoCgroupV1.In(version) {
			testenv.Contains(t, content(t, mustRender(t, component.Kubelet, in), "/var/lib/kubelet/config.yaml"), "failCgroupV1: false")
		}

		in = kubeadmProd("w1")
		in.Spec.Kubernetes.Version = version
		noRemovedFlags(t, model.Kubelet, version, content(t, mustRender(t, component.Kubelet, in), in.Layout.Kubelet.Flags))
	}
}

func noRemovedFlags(t *testing.T, v model.Component, version, text string) {
	t.Helper()
	flags := regexp.MustCompile(`--([a-z0-9-]+)=`).FindAllStringSubmatch(text, -1)
	if len(flags) == 0 {
		t.Errorf("found no flags of %s %s", v, version)
	}
	for _, f := range flags {
		if release.Lost(v.String(), version, f[1]) {
			t.Errorf("%s %s no longer has --%s", v, version, f[1])
		}
	}
}
