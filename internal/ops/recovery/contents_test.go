package recovery

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/testenv"
)

// everyProvider encrypts one kind of object with each provider, all with the same key.
const everyProvider = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- {resources: [secrets], providers: [{secretbox: {keys: [{name: key1, secret: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=}]}}]}
- {resources: [serviceaccounts], providers: [{aescbc: {keys: [{name: key2, secret: BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBA=}]}}]}
- {resources: [limitranges], providers: [{aesgcm: {keys: [{name: key3, secret: CCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCA=}]}}]}
`

// TestSnapshotContents reads what a real API server has stored.
func TestSnapshotContents(t *testing.T) {
	keys := testenv.Must(pki.NewShared(pki.Options{}))
	keys.Encryption = []byte(everyProvider)
	c := scratchtest.Serve(t, "", keys.Encryption, scratch.Options{})
	const stored = `spec: {network: {serviceCIDR: 10.96.0.0/12}, hosts: [{name: cp1, address: 192.0.2.1, roles: [control-plane]}]}`
	for _, o := range [][3]string{
		{"secrets", "s", `"stringData": {"a": "b"}`},
		{"serviceaccounts", "default", `"secrets": []`},
		{"limitranges", "l", `"spec": {}`},
		{"pods", "web", `"spec": {"containers": [{"name": "c", "image": "i"}]}`},
		{"configmaps", "kube-root-ca.crt", fmt.Sprintf(`"data": {"ca.crt": %q}`, keys.CA.Cert)},
		{"configmaps", "quorate-cluster", fmt.Sprintf(`"data": {"cluster.yaml": %q}`, stored)},
	} {
		c.Create(t, "/api/v1/namespaces/kube-system/"+o[0], fmt.Sprintf(`{"metadata": {"name": %q}, %s}`, o[1], o[2]))
	}
	var web struct{ Metadata struct{ UID string } }
	if err := json.Unmarshal(testenv.Must(c.API.Raw(t.Context(), "/api/v1/namespaces/kube-system/pods/web", nil)), &web); err != nil {
		t.Fatal(err)
	}
	testenv.Check(t, c.API.TryWrite(t.Context()))
	c.Create(t, "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases",
		`{"metadata": {"name": "l"}, "spec": {"renewTime": "2026-01-02T03:04:05.000000Z"}}`)
	snapshot := c.Snapshot(t)
	read := func(keys pki.Shared, services string) (contents, error) {
		file := &spec.Cluster{}
		file.Spec.Network.ServiceCIDR = services
		c, err := readContents(snapshot, &observe.Observation{Shared: &keys, Goal: &goal.Goal{File: file}})
		return c, cmp.Or(c.mismatch, err)
	}

	got := testenv.Must(read(keys, "10.96.0.0/12"))
	if !slices.Equal(got.departed, []model.HostID{"cp1"}) || !slices.Contains(got.addresses, "192.0.2.1") {
		t.Errorf("the lost hosts are %v, at %v", got.departed, got.addresses)
	}
	if got.time.IsZero() {
		t.Error("the time of its last writes is unknown")
	}
	for pod, stopped := range map[string]int{"kube-system_web_" + web.Metadata.UID: 0, "kube-system_web_recreated": 1, "shop_new_uid": 1} {
		if pods, _ := got.sortPods(pod + " 1\n"); len(pods) != stopped {
			t.Errorf("of %s, it lacks %v", pod, pods)
		}
	}

	refused := func(keys pki.Shared, services, want string) {
		t.Helper()
		if _, err := read(keys, services); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused(keys, "10.128.0.0/16", "spec.network.serviceCIDR")
	other := testenv.Must(pki.NewShared(pki.Options{}))
	other.Encryption = keys.Encryption
	refused(other, "10.96.0.0/12", "its CA certificate differs")
	for secret, key := range map[string]string{"AAAA": "key1 of secretbox", "BBBB": "key2 of aescbc", "CCCC": "key3 of aesgcm"} {
		wrong := keys
		wrong.Encryption = bytes.Replace(keys.Encryption, []byte(secret), []byte("DDDD"), 1)
		refused(wrong, "10.96.0.0/12", key)
	}
	keys.Encryption = bytes.Replace(keys.Encryption, []byte("name: key1"), []byte("name: key4"), 1)
	keys.Encryption = append(keys.Encryption, "# retired key1 "+strings.Repeat("A", 43)+"=\n"...)
	if _, err := read(keys, "10.96.0.0/12"); err != nil {
		t.Errorf("with a retired key: %v", err)
	}
}
