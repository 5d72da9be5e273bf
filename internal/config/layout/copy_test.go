package layout

import (
	"maps"
	"testing"
)

func TestCopyToPathsLeavesOutClientCertificates(t *testing.T) {
	cluster := Systemd()
	own := cluster.With(map[string]string{"serviceAccountKey": "/own/sa", "etcdClient": "/own/client"}, nil, nil)
	files := map[string]string{"/own/sa": "key", "/own/client": "certificate"}

	CopyToPaths(files, own, cluster)

	if want := map[string]string{"/own/sa": "key", "/own/client": "certificate", cluster.PKI.SAKey: "key"}; !maps.Equal(files, want) {
		t.Error(files)
	}
}
