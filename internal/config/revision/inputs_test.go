package revision

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestInputsDigestGoesByContentsAndNotByPaths(t *testing.T) {
	type inputs struct{ dir, address, manifest, patch string }
	digest := func(in inputs) string {
		file := &spec.Cluster{}
		file.Spec.LoadBalancer.VIP = &spec.VIP{Address: in.address, PasswordFile: in.dir + "/password"}
		file.Spec.Network.CNI = in.dir + "/cni.yaml"
		file.Spec.PatchesFolder = in.dir + "/patches"

		sum, err := InputsDigest(file, []byte(in.manifest), []spec.Patch{{Name: "etcd.yaml", Content: []byte(in.patch)}})
		testenv.Check(t, err)
		if got := file.Spec.LoadBalancer.VIP.PasswordFile; got != in.dir+"/password" {
			t.Errorf("the caller's passwordFile has become %q", got)
		}
		return sum
	}

	original := digest(inputs{})
	if digest(inputs{dir: "/elsewhere"}) != original {
		t.Error("the directory changes the digest")
	}
	if digest(inputs{patch: "a: b\r\n"}) != digest(inputs{patch: "a: b\n"}) {
		t.Error("line endings change the digest")
	}
	for _, edited := range []inputs{{address: "192.0.2.1/24"}, {manifest: "a: b"}, {patch: "a: b"}} {
		if digest(edited) == original {
			t.Errorf("%+v does not change the digest", edited)
		}
	}
}
