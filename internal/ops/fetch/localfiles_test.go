package fetch

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/testenv"
)

func savedAs(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "saved")
	testenv.WriteFile(t, file, text, 0o600)
	return file
}

// byPowerShell encodes ASCII text as PowerShell's > operator does.
func byPowerShell(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func TestManifestAsSaved(t *testing.T) {
	const two = "kind: Namespace\nx: y\n---\nkind: DaemonSet\n"
	for text, want := range map[string]string{
		byPowerShell(two):                      two,
		strings.ReplaceAll(two, "\n", "\r"):    two,
		strings.Replace(two, " ", "\u00a0", 1): two,
		"```\n" + two + "```\n":                "#``\n" + two,
		"meant: a\u00a0b\n":                    "a\u00a0b",
		"a:\n\tb: c\n":                         ":2: not YAML: the line is indented with a tab",
	} {
		got, err := manifest(&spec.Cluster{Spec: spec.Spec{Network: spec.Network{CNI: savedAs(t, text)}}})
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func TestSecretsAsSaved(t *testing.T) {
	var file spec.Cluster
	file.Spec.PKI.CAKeyFile = savedAs(t, "\ufeffkey")
	file.Spec.LoadBalancer.VIP = &spec.VIP{PasswordFile: savedAs(t, byPowerShell("word1234\r\n"))}
	var a goal.Artifacts
	if err := secrets(&file, &a); err != nil || a.VRRPPassword != "word1234" || string(a.CAKey) != "key" {
		t.Errorf("%v: %q, %q", err, a.VRRPPassword, a.CAKey)
	}
}
