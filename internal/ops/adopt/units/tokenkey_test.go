package units

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestRepeatedPublicKeys(t *testing.T) {
	const dir, signer = "/pki/", "/pki/key"
	keys, cp := pkitest.Keys(t), hosttest.New("cp1")
	own, old := keys.ServiceAccount.Public, keys.CA.Cert
	for name, text := range map[string][]byte{"own": own, "old": old, "both": slices.Concat(old, own), "key": keys.ServiceAccount.Private} {
		testenv.Must(cp.WriteFiles(t.Context(), []host.File{{Path: dir + name, Content: text, Mode: 0o600}}))
	}
	for files, want := range map[string]string{"own old": "own", "old own": "own", "both old": "both", "old old": ""} {
		words := []string{"--service-account-signing-key-file", signer}
		for file := range strings.FieldsSeq(files) {
			words = append(words, "--service-account-key-file", dir+file)
		}
		h := Host{Services: []Service{{Component: "kube-apiserver", flags: edit.ReadArguments(words)}}}
		if got, err := h.findPublicKey(t.Context(), cp); strings.TrimPrefix(got, dir) != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v", files, got, err)
		}
	}
}
