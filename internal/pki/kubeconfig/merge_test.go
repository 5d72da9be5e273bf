package kubeconfig

import (
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	api "k8s.io/client-go/tools/clientcmd/api"
)

// Another cluster's entries stay as they are, whatever the new one is called.
func TestMergeLeavesOtherClusters(t *testing.T) {
	entry := func(cluster, user, server, ca string) []byte {
		text, err := Kubeconfig(cluster, user, server, []byte(ca), []byte("cert of "+ca), []byte("key"))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	const here, there, tunnel = "https://api.one.example:8443", "https://192.0.2.9:6443", "https://127.0.0.1:6443"
	for _, test := range []struct {
		name        string
		old, add    []byte
		want, leads string // the new context, and the old one's server
		clusters    int
	}{
		{"a new file", nil, entry("prod", "eva", here, "A"), "eva@prod", "", 1},
		{"another cluster of the name", entry("prod", "ops", there, "B"), entry("prod", "eva", here, "A"), "eva@prod-2", there, 2},
		{"the same user there", entry("prod", "eva", there, "B"), entry("prod", "eva", here, "A"), "eva@prod-2", there, 2},
		{"the same cluster, led elsewhere", entry("prod", "ops", there, "A"), entry("prod", "eva", here, "A"), "eva@prod", here, 1},
		{"the same address, made anew", entry("prod", "ops", here, "B"), entry("prod", "eva", here, "A"), "eva@prod", here, 1},
		{"tunnels to two clusters", entry("prod", "ops", tunnel, "B"), entry("prod", "eva", tunnel, "A"), "eva@prod-2", tunnel, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			merged, context, err := MergeKubeconfig(test.old, test.add)
			if err != nil || context != test.want {
				t.Fatalf("%s, %v; want %s", context, err, test.want)
			}
			again, same, err := MergeKubeconfig(merged, test.add)
			if err != nil || same != context || string(again) != string(merged) {
				t.Errorf("once more gives %s, %v and\n%s", same, err, again)
			}
			c, err := clientcmd.Load(merged)
			if err != nil || c.CurrentContext != context || len(c.Clusters) != test.clusters {
				t.Fatalf("%v\n%s", err, merged)
			}
			now := c.Contexts[context]
			if cert(c, now) != "cert of A" || string(c.Clusters[now.Cluster].CertificateAuthorityData) != "A" {
				t.Errorf("the new context is not the new cluster's:\n%s", merged)
			}
			if test.leads == "" {
				return
			}
			before, _ := clientcmd.Load(test.old)
			is := c.Contexts[before.CurrentContext]
			if is == nil || c.Clusters[is.Cluster].Server != test.leads {
				t.Fatalf("the old context leads elsewhere:\n%s", merged)
			}
			if test.clusters == 2 && cert(c, is) != cert(before, before.Contexts[before.CurrentContext]) {
				t.Errorf("the old context has another user:\n%s", merged)
			}
		})
	}
	if _, _, err := MergeKubeconfig(nil, []byte("kind: Config\n")); err == nil || !strings.Contains(err.Error(), "no complete context") {
		t.Errorf("a kubeconfig without a context: %v", err)
	}
}

// cert returns the client certificate of a context's user.
func cert(c *api.Config, at *api.Context) string {
	return string(c.AuthInfos[at.AuthInfo].ClientCertificateData)
}
