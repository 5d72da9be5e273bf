package edit

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestEtcdConfigFileTakesThePlaceOfFlags(t *testing.T) {
	const config = "# by hand\nname: cp1\ninitial-cluster: 'cp1=https://a:2380' # first\nforce-new-cluster: true\n" +
		"peer-transport-security:\n  cert-file: /peer.pem\n"
	unit := []File{{Path: "/u", Text: "[Service]\nExecStart=/bin/etcd --name=ignored --config-file /etcd.yml\n"}}

	u, err := ReadUnitEnv("ETCD_", unit, File{Path: "/etcd.yml", Text: config})
	testenv.Check(t, err)
	if f := u.Flags(); f.One("name") != "cp1" || f.One("peer-cert-file") != "/peer.pem" || f.LacksConfigFile() {
		t.Fatalf("flags: %v", f)
	}

	listed, err := u.SetList("initial-cluster", "cp1=https://a:2380", "cp2=https://b:2380")
	testenv.Check(t, err)
	if got, want := listed.Files()[1].Text, strings.Replace(config, "a:2380", "a:2380,cp2=https://b:2380", 1); got != want {
		t.Errorf("more than the value has changed:\n%s", got)
	}

	joining := testenv.Must(testenv.Must(u.Set("initial-cluster-state", "existing")).Set("force-new-cluster"))
	if f := joining.Flags(); f.One("initial-cluster-state") != "existing" || f.Has("force-new-cluster") || !f.Has("peer-cert-file") {
		t.Errorf("flags: %v", f)
	}
	if joining.Files()[0] != unit[0] {
		t.Errorf("the unit has changed:\n%s", joining.Files()[0].Text)
	}

	if unread := testenv.Must(ReadUnitEnv("ETCD_", unit)); !unread.Flags().LacksConfigFile() {
		t.Error("a file that was not read counts as editable")
	}
}
