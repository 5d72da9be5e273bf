package edit

import (
	"fmt"
	"testing"
)

func TestRepeatedLists(t *testing.T) {
	u := unit(t, File{"a.service", "[Service]\nExecStart=/x --etcd-servers a --etcd_servers=b --initial-cluster=a --initial-cluster=b,c\n"})
	if got := fmt.Sprint(u.Flags().List("etcd-servers"), u.Flags().List("initial-cluster")); got != "[a b] [b c]" {
		t.Error(got)
	}
	if u, err := u.SetList("initial-cluster", "b", "d"); err != nil || u.Flags().One("initial-cluster") != "b,d" {
		t.Error(err, u.Files())
	}
}

func TestRelativePaths(t *testing.T) {
	f := unit(t, File{"a.service", "[Service]\nWorkingDirectory=/k\nExecStart=/x --kubeconfig=../a --runtime-config=a/b\n"}).ResolvedFlags()
	if f.One("kubeconfig") != "/a" || f.One("runtime-config") != "a/b" {
		t.Error(f)
	}
}
