package preflight

import (
	"strings"
	"testing"
)

func TestHostsThatDoNotSuitKubeProxy(t *testing.T) {
	upstream := func(version string) Target { return Target{Nftables: true, ImageVersion: version} }
	for _, c := range []struct {
		of  Target
		on  Host
		fix string
	}{
		{upstream("v1.34.4"), Host{nft: "1.1.3"}, "v1.34.7"},
		{upstream("v1.31.2"), Host{nft: "1.1.3"}, "v1.33.11"},
		{upstream("v1.34.4"), Host{nft: "1.0.9"}, ""},
		{upstream("v1.33.11"), Host{nft: "1.1.3"}, ""},
		{upstream("v1.34.7"), Host{nft: "1.1.3"}, ""},
		{upstream("v1.36.0"), Host{nft: "1.1.3"}, ""},
		{Target{Nftables: true, ImageVersion: "v1.34.4", ImageNFT: "1.0.6"}, Host{nft: "1.1.3"}, "v1.34.7"},
		{Target{IPVS: true}, Host{noIPVS: true}, "modules"},
		{Target{}, Host{noIPVS: true}, ""},
	} {
		if got := versions(c.of, c.on); (len(got) == 0) != (c.fix == "") || len(got) > 0 && !strings.Contains(got[0].Fix, c.fix) {
			t.Errorf("%s with nft %s: %v", c.of.ImageVersion, c.on.nft, got)
		}
	}
}
