package doctor

import (
	"testing"

	"quorate.dev/quorate/internal/util/finding"
)

func TestOnlyAnExpiredCertificateOfAComponentExplainsAFailure(t *testing.T) {
	failure := finding.Finding{Host: "cp1", Check: "pod-network", Level: finding.Error}
	for level, want := range map[finding.Level]bool{finding.Error: true, finding.Warning: false} {
		if got := explains(finding.Finding{Host: "cp1", Check: "certificates", Level: level}, failure, []string{"certificates"}); got != want {
			t.Errorf("a finding that %s: %t", level, got)
		}
	}
}
