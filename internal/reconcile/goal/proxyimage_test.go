package goal

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
)

func TestWithholdProxyImage(t *testing.T) {
	for name, c := range map[string]struct {
		adopted  *spec.Adopted
		server   model.Known[string]
		recovery *Recovery
		refused  bool
	}{
		"new cluster":   {nil, model.Is(""), nil, true},
		"adopted":       {&spec.Adopted{}, model.Is("https://api"), nil, true},
		"restore":       {&spec.Adopted{}, model.Is("https://api"), &Recovery{}, false},
		"no kube-proxy": {&spec.Adopted{}, model.Is(""), nil, false},
		"no API":        {&spec.Adopted{}, model.Unknown[string]("down"), nil, false},
	} {
		h := &Host{Images: []string{"proxy"}}
		h.Built.ProxyModes, h.Inputs.ImageKubeProxy, h.Inputs.Spec.Network.ProxyMode = []string{"nftables"}, "proxy", "ipvs"
		have := model.New("t")
		have.Put("cp1", model.Host{Images: model.Is(model.Set[string]{})})
		g := Goal{File: &spec.Cluster{}, Hosts: map[model.HostID]*Host{"cp1": h}, Want: have.Clone(), Recovery: c.recovery}
		g.File.Spec.Adopted, have.Published.KubeProxy = c.adopted, c.server
		g.WithholdProxyImage(&have)
		refused, skipped := g.Want.Hosts["cp1"].UnusableImage.NeededBy(have.Hosts["cp1"]), have.Hosts["cp1"].Images.Is(model.SetOf("proxy"))
		if refused != c.refused || skipped == c.refused {
			t.Errorf("%s: refused %t, skipped %t", name, refused, skipped)
		}
	}
}
