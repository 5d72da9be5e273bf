package service_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/service"
)

// Another version of the binary changes the stamp, and so causes a restart. Nothing else about the binary matters.
func TestStampKnowsTheVersion(t *testing.T) {
	svc := func(version string) service.Service {
		s := service.UnitService("kubelet", service.Unit{Exec: "/opt/quorate/bin/kubelet"}, nil)
		s.Version = version
		return s
	}
	old, again, other := svc("v1.36.3"), svc("v1.36.3"), svc("v1.35.2")
	if old.Stamp() != again.Stamp() || old.Disk() != again.Disk() {
		t.Error("the same version is a change")
	}
	if old.Stamp() == other.Stamp() || old.Disk() == other.Disk() {
		t.Error("another version is no change")
	}
	if unit := string(old.Rendered()[0].Content); !strings.Contains(unit, "\nEnvironment=QUORATE_VERSION=v1.36.3\n") {
		t.Errorf("the process cannot tell its version:\n%s", unit)
	}
	if unit := string(svc("").Rendered()[0].Content); strings.Contains(unit, service.VersionEnv) {
		t.Errorf("a program of the distribution tells a version:\n%s", unit)
	}
}

// A running service's version comes from its process, and a stopped one's from its unit.
func TestVersionsAreRead(t *testing.T) {
	frames := map[string]string{
		"units": "Id=etcd.service\nMainPID=7\n\nId=kubelet.service\nMainPID=8\n\nId=kube-proxy.service\nMainPID=0\n\nId=nginx.service\n" +
			"MainPID=9",
		"stamps": "/proc/7/environ:QUORATE_CONFIG=abc\n/proc/7/environ:QUORATE_VERSION=3.6.8\n/proc/8/environ:QUORATE_CONFIG=def",
		"versions": "/etc/systemd/system/etcd.service:Environment=QUORATE_VERSION=3.6.9\n" +
			"/etc/systemd/system/kubelet.service:Environment=QUORATE_VERSION=v1.36.3\n" +
			"/etc/systemd/system/kube-proxy.service:Environment=QUORATE_VERSION=v1.36.3",
	}
	got := service.Read(frames, []service.Watch{{Name: "etcd"}, {Name: "kubelet"}, {Name: "kube-proxy"}, {Name: "nginx"}})
	for name, want := range map[string]string{"etcd": "3.6.8", "kubelet": "", "kube-proxy": "v1.36.3", "nginx": ""} {
		if got[name].Version != want {
			t.Errorf("%s: %q, want %q", name, got[name].Version, want)
		}
	}
	if got["etcd"].Read != "abc" {
		t.Errorf("its stamp is %q", got["etcd"].Read)
	}
}
