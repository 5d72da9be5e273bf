package kubeapi

import (
	"strings"
	"testing"
)

func TestCorefileFor(t *testing.T) {
	const repo, usual = "a.example/coredns:v", "# ours\n.:53 {\n  errors\n  forward . /etc/resolv.conf\n}\n"
	if text, err := (FoundDNS{Image: repo + "1.11.1", Corefile: usual}).CorefileFor(repo + "1.14.6"); text != usual || err != nil {
		t.Errorf("nothing of it is gone, and it becomes %q, %v", text, err)
	}
	old := FoundDNS{Image: repo + "1.6.7", Corefile: ".:53 {\n kubernetes cluster.local {\n upstream\n }\n}\n"}
	if text, err := old.CorefileFor(repo + "1.7.0"); err != nil || strings.Contains(text, "upstream") ||
		!strings.Contains(text, "cluster.local") {
		t.Errorf("an option is gone, and it becomes %q, %v", text, err)
	}
	for want, is := range map[string]FoundDNS{
		`"homemade"`: {Image: repo + "1.11.1", Corefile: ".:53 {\n homemade\n}\n"},
		"b.example":  {Image: "b.example/coredns:v1.11.1", Corefile: usual},
		"1.11.99":    {Image: repo + "1.11.99", Corefile: usual},
	} {
		if _, err := is.CorefileFor(repo + "1.14.6"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %s in %v", want, err)
		}
	}
	if (FoundDNS{Image: repo + "1.15.0"}).Behind(repo+"1.14.6") || (FoundDNS{}).Behind(repo+"1.14.6") {
		t.Error("a newer one, or none, is behind")
	}
}

func TestDNSFollowsTheRegistry(t *testing.T) {
	const corefile = ".:53 {\n errors\n health {\n lameduck 5s\n }\n forward . /etc/resolv.conf {\n max_concurrent 1000\n }\n}\n"
	is := FoundDNS{Image: "k8s.gcr.io/coredns/coredns:v1.8.0", Corefile: corefile}
	for _, version := range []string{"1.8.0", "1.8.4", "1.12.1"} {
		image := "registry.k8s.io/coredns/coredns:v" + version
		if text, err := is.CorefileFor(image); !is.Behind(image) || err != nil || text != corefile {
			t.Errorf("%s: behind: %t; %v; %s", image, is.Behind(image), err, text)
		}
	}
}
