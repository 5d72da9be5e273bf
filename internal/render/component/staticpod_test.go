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
	sc := componenttest.Prod("cp2")
	text := func() string {
		s := mustRender(t, component.Kubelet, sc)
		return s.Unit + contents(s.Files)
	}
	if strings.Contains(text(), "staticPodPath") || strings.Contains(text(), sc.Layout.Own.Fence) {
		t.Error("a kubelet without static pods knows of them")
	}
	sc.Pods[model.Etcd], sc.Layout = true, layout.Kubeadm()
	if !strings.Contains(text(), "staticPodPath: "+sc.Layout.Kubelet.Manifests) || !strings.Contains(text(), sc.Layout.Own.Fence) {
		t.Error("a kubelet with static pods does not know of them")
	}
}

func contents(files []service.File) (all string) {
	for _, f := range files {
		all += string(f.Content)
	}
	return all
}
