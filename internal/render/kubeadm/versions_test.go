package kubeadm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
)

func TestSetVersions(t *testing.T) {
	const old = "apiVersion: " + mapsVersion + `
apiServer: {timeoutForControlPlane: 4m0s, extraArgs: {profiling: "false"}}
etcd: {external: {endpoints: [a]}}
featureGates: {UpgradeAddonsBeforeControlPlane: true, EtcdLearnerMode: true}
`
	for version, form := range map[string]string{"v1.31.4": mapsVersion, "v1.32.3": APIVersion} {
		doc, err := Parse([]byte(old))
		if err != nil {
			t.Fatal(err)
		}
		doc.SetVersions(version, "3.5.37-0")
		text, _ := doc.Text()
		is, err := Read(text)
		if err != nil || is.APIVersion != form || is.KubernetesVersion != version || is.Etcd.Local != nil ||
			len(is.FeatureGates) != 1 || !is.FeatureGates["EtcdLearnerMode"] ||
			!slices.Equal(is.Flag("kube-apiserver", "profiling"), []string{"false"}) ||
			strings.Contains(string(text), "timeoutFor") != (form == mapsVersion) ||
			strings.Contains(string(text), "name:") != (form == APIVersion) {
			t.Errorf("%s: %v\n%s", version, err, text)
		}
	}
}

func TestOnlyANamedDNSTagMoves(t *testing.T) {
	for dns, moves := range map[string]bool{"{imageTag: v1.11.1}": true, "{}": false} {
		doc, err := Parse([]byte("apiVersion: " + APIVersion + "\ndns: " + dns))
		if err != nil {
			t.Fatal(err)
		}
		doc.MoveDNSTag("v1.14.6")
		if text, _ := doc.Text(); strings.Contains(string(text), "v1.14.6") != moves {
			t.Errorf("%s becomes\n%s", dns, text)
		}
	}
}

func TestAnOldDocumentFollowsAnUpgrade(t *testing.T) {
	doc, err := Parse([]byte(`apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
apiServer: {timeoutForControlPlane: 4m0s, extraArgs: {insecure-port: "0", profiling: "false"}}
dns: {type: CoreDNS}
featureGates: {IPv6DualStack: true}
imageRepository: k8s.gcr.io
useHyperKubeImage: false
`))
	if err != nil {
		t.Fatal(err)
	}
	for minor := 22; minor <= 34; minor++ {
		version := fmt.Sprintf("v1.%d.1", minor)
		doc.SetVersions(version, "3.5.37-0")
		doc.MoveRegistry(release.Registry(version))
		text, _ := doc.Text()
		for word, gone := range map[string]int{"v1beta2": 24, "CoreDNS": 24, "HyperKube": 24, "DualStack": 24, "insecure-port": 24,
			"k8s.gcr.io": 25, "timeoutFor": 32, "profiling": 99} {
			if strings.Contains(string(text), word) != (minor < gone) {
				t.Errorf("%s should go with 1.%d:\n%s", word, gone, text)
			}
		}
	}
}
