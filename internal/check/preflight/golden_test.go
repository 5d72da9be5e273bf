package preflight

import (
	"testing"

	"quorate.dev/quorate/internal/util/goldentest"
)

// TestGolden checks the text report, which the manual includes.
func TestGolden(t *testing.T) {
	got := pair(t, all, map[string]string{"memory": "1700000", "hostname": "h1", "link": "eth0 52:54:00:00:00:02 1400",
		"resolv": "127.0.0.53", "silent": "10.0.0.1:2380"}).Text()
	goldentest.Check(t, "testdata/report.txt", got)
}
