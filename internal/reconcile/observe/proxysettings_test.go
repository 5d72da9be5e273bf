package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/addon"
)

func TestNFTablesNeedsVersionAndKernel(t *testing.T) {
	for _, c := range []struct{ from, version, kernel, want string }{
		{"ipvs", "v1.31.0", "5.14.0-427.el9.x86_64", ""},
		{"ipvs", "v1.30.14", "6.1.0", "w1 runs v1.30.14"},
		{"iptables", "v1.34.3", "5.4.0-216-generic", "back to iptables until the kernel is upgraded on w1"},
		{"nftables", "v1.30.14", "5.4.0", ""},
	} {
		v := APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"w1": {Kernel: c.kernel}},
			Proxy: ProxyView{ProxyEdit: addon.ProxyEdit{From: c.from, To: "nftables"}, Versions: map[model.HostID]string{"w1": c.version}}}
		if got := v.noNFTables().Error(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
