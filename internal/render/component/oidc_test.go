package component

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
)

// The API server requires a prefix next to a claim, even an empty one.
func TestOIDCUsernamePrefix(t *testing.T) {
	for _, c := range [][3]string{{"sub", "", "https://id.test#"}, {"email", "", `""`}, {"sub", "-", `""`}, {"email", "0", `"0"`}} {
		in := Inputs{EtcdMembers: []topology.Node{{Name: "cp1"}}}
		in.Layout.APIServer.Authentication = "/authentication.yaml"
		in.Spec.Components = map[string]spec.Component{"kube-apiserver": {ExtraArgs: map[string]spec.Values{
			"oidc-issuer-url": {"https://id.test"}, "oidc-client-id": {"k8s"}, "oidc-username-claim": {c[0]}, "oidc-username-prefix": {c[1]}}}}
		files, err := apiServerFiles(in)
		if err != nil {
			t.Fatal(err)
		}
		if text := string(files[1].Content); !strings.Contains(text, "claim: "+c[0]+"\n      prefix: "+c[2]+"\n") {
			t.Errorf("%q:\n%s", c, text)
		}
	}
}
