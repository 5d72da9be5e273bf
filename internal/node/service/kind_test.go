package service_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/service"
)

// A service that is still draining without its definition counts as stopped. If it is needed again, it must not be restarted, which would
// disconnect its clients.
func TestWhatResumesIsNotRestarted(t *testing.T) {
	for _, resumes := range []bool{false, true} {
		s := service.Service{Name: "kube-haproxy", Reload: true, Resumes: resumes}
		text := service.Systemd{}.Apply(s, s.After(false, false))
		if !strings.Contains(text, "reset-failed") || strings.Contains(text, " reload-or-restart ") != resumes ||
			strings.Contains(text, " restart ") == resumes {
			t.Errorf("resumes %t: %s", resumes, text)
		}
		if text := (service.Systemd{}).Apply(s, s.After(true, false)); text != "systemctl reload kube-haproxy.service\n" {
			t.Errorf("while it runs: %s", text)
		}
	}
}
