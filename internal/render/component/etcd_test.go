package component_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

var lay = layout.Systemd()

var (
	cp1 = topology.Node{Name: "cp1", Address: "10.0.0.11", ControlPlane: true, Etcd: true}
	cp2 = topology.Node{Name: "cp2", Address: "10.0.0.12", ControlPlane: true, Etcd: true}
	cp6 = topology.Node{Name: "cp6", Address: "fd00::16", ControlPlane: true, Etcd: true}
)

func TestEtcdGolden(t *testing.T) {
	for name, c := range map[string]component.EtcdConfig{
		"found": {Layout: lay, Cluster: "prod", Self: cp1, Members: []topology.Node{cp2, cp1}, State: etcd.New},
		"join": {Layout: lay, Cluster: "prod", Self: cp6, Members: []topology.Node{cp1, cp6}, State: etcd.Existing, ExtraArgs: map[string]string{
			"quota-backend-bytes": "2147483648", "experimental-x": `50% of $HOME "now"`, "auto-compaction-retention": "1"}},
	} {
		s := component.Etcd(c)
		componenttest.Golden(t, name+".service", s.Unit)
		componenttest.Golden(t, name+".env", string(s.Files[0].Content))
		if s.Files[0].Path != lay.Etcd.Initial || !s.Files[0].Cold {
			t.Errorf("%s: %+v", name, s.Files[0])
		}
		if len(s.Rendered()) != 2 || !strings.Contains(string(s.Rendered()[1].Content), service.StampEnv+"="+s.Stamp()) {
			t.Errorf("%s: the unit carries no stamp", name)
		}
	}
}

// A changed member list causes no restart, but a changed flag does.
func TestOnlyFlagsMakeARestart(t *testing.T) {
	base := component.EtcdConfig{Layout: lay, Cluster: "prod", Self: cp1, Members: []topology.Node{cp1}, State: etcd.New}
	grown := base
	grown.Members, grown.State = []topology.Node{cp1, cp2}, etcd.Existing
	if component.Etcd(base).Stamp() != component.Etcd(grown).Stamp() {
		t.Error("a new member list restarts etcd")
	}
	if component.Etcd(base).Disk() == component.Etcd(grown).Disk() {
		t.Error("a new member list is not written")
	}
	tuned := base
	tuned.ExtraArgs = map[string]string{"heartbeat-interval": "250"}
	if component.Etcd(base).Stamp() == component.Etcd(tuned).Stamp() {
		t.Error("a new flag does not restart etcd")
	}
	swapped := grown
	swapped.Members = []topology.Node{cp2, cp1}
	if component.Etcd(grown).Disk() != component.Etcd(swapped).Disk() {
		t.Error("the order of members matters")
	}
}

func TestQuote(t *testing.T) {
	for in, want := range map[string]string{
		"--a=b": "--a=b", "": `""`, "a b": `"a b"`, "50%": "50%%", "$HOME": "$$HOME", `a"b\c`: `"a\"b\\c"`, ";": `";"`,
	} {
		if got := edit.Quote(in); got != want {
			t.Errorf("quote(%q) = %s, not %s", in, got, want)
		}
	}
}

// systemd accepts the units without warnings. The test substitutes another binary, because etcd is not installed.
func TestSystemdTakesTheUnits(t *testing.T) {
	analyze := testenv.Binary(t, "systemd-analyze")
	files, err := filepath.Glob("testdata/*.service")
	if err != nil || len(files) == 0 {
		t.Fatal("no golden units", err)
	}
	for _, f := range files {
		text := testenv.ReadFile(t, f)
		path := filepath.Join(t.TempDir(), "etcd.service")
		testenv.WriteFile(t, path, strings.ReplaceAll(string(text), lay.Binary("etcd")+" ", "/bin/sleep "), 0o644)
		out, err := exec.Command(analyze, "verify", path).CombinedOutput()
		if err != nil || strings.Contains(string(out), path) {
			t.Errorf("%s: %v\n%s", f, err, out)
		}
	}
}

func TestEtcdFeatureGatesAreMerged(t *testing.T) {
	for set, want := range map[string]string{
		"CompactHashCheck=true":                           "CompactHashCheck=true,InitialCorruptCheck=true",
		"InitialCorruptCheck=false,CompactHashCheck=true": "InitialCorruptCheck=false,CompactHashCheck=true",
	} {
		args := component.EtcdArgs(component.EtcdConfig{ExtraArgs: map[string]string{"feature-gates": set}})
		if !slices.Contains(args, "--feature-gates="+want) {
			t.Errorf("with %s, the flags are %v", set, args)
		}
	}
}

func TestEtcdGetsOnlyFlagsOfItsVersion(t *testing.T) {
	for _, version := range []string{"3.5.30", "3.6.5", "3.7.5"} {
		known := release.FlagTypes("etcd", version)
		if version != "3.5.30" {
			known["feature-gates"] = "other" // a library defines it
		}
		for _, arg := range component.EtcdArgs(component.EtcdConfig{Version: version}) {
			if flag, _, _ := strings.Cut(arg[2:], "="); known[flag] == "" || release.Lost("etcd", version, flag) {
				t.Errorf("etcd %s does not have --%s", version, flag)
			}
		}
	}
}
