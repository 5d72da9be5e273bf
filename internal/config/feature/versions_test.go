package feature

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
)

func TestVersionRefusal(t *testing.T) {
	latest := "v" + release.Latest() + ".99"
	for _, c := range []struct {
		feature          Feature
		refused, allowed string
	}{
		{Manage, "v1.13.12", "v1.14.0"}, {AddNode, "v1.16.15", "v1.17.0-vendor.1"}, {AddNode, "v1.99.0", latest},
		{UpgradeFrom, "v1.20.15+vendor", "v1.21.0"}, {UpgradeTo, "v1.99.0", latest}, {Create, "v1.32.13", "v1.33.0"},
		{Create, "v1.99.0", latest}, {AddMember, "3.3.27", "3.4.0"},
	} {
		if why := c.feature.VersionRefusal(c.refused); !strings.Contains(why, c.refused) || strings.Contains(why, "%!") {
			t.Errorf("%s at %s: %q", c.feature, c.refused, why)
		}
		if why := c.feature.VersionRefusal(c.allowed) + c.feature.VersionRefusal(""); why != "" {
			t.Errorf("%s at %s, or at an unknown version: %q", c.feature, c.allowed, why)
		}
	}
}
