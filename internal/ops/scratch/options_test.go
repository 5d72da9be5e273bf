package scratch

import (
	"slices"
	"testing"
)

func TestInsecurePortIsClosed(t *testing.T) {
	for version, has := range map[string]bool{"v1.14.10": true, "v1.19.16": true, "v1.24.0": false, "": false} {
		if flags, err := (Options{Version: version}).flags(""); err != nil || slices.Contains(flags, "--insecure-port=0") != has {
			t.Errorf("%s: %q, %v", version, flags, err)
		}
	}
}
