package component_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
)

// A kubelet that runs static pods watches their directory, and applies etcd's fence before it starts etcd.
func TestKubeletOfPods(t *testing.T) {
	in := componenttest.Prod("cp2")
	text := func() string {
		s := mustRender(t, component.Kubelet, in)
		return s.Unit + contents(s.Files)
	}
	if strings.Contains(text(), "staticPodPath") || strings.Contains(text(), in.Layout.Own.Fence) {
		t.Error("a kubelet without static pods knows of them")
	}
	in.Pods[model.Etcd], in.Layout = true, layout.Kubeadm()
	if !strings.Contains(text(), "staticPodPath: "+in.Layout.Kubelet.Manifests) || !strings.Contains(text(), in.Layout.Own.Fence) {
		t.Error("a kubelet with static pods does not know of them")
	}
}

func contents(files []service.File) (all string) {
	for _, f := range files {
		all += string(f.Content)
	}
	return all
}
