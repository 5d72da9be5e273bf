package undo

import (
	"fmt"
	"strings"
	"testing"
)

func testKindsAsTyped(t *testing.T, c *cluster) {
	kinds, err := Discover(t.Context(), c.api, "")
	if err != nil {
		t.Fatal(err)
	}
	for typed, want := range map[string]string{
		"deploy": "deployment/x -n default", "Deployment.apps": "deployment/x -n default", "deployments.v1.apps": "deployment/x -n default",
		"sts.apps": "statefulset/x -n default", "NS": "namespace/x", "pods.v1.": "pod/x -n default", "crd": "customresourcedefinition/x",
		"ingress.networking": "ingress/x -n default", "sc.storage": "storageclass/x", "gone.example.org": "gone.example.org/x",
		"deploy.batch": "no resource type", "all": "no resource type",
	} {
		r, err := kinds.Resolve(typed, "x", "")
		if got := fmt.Sprint(kinds.Name(r), " ", err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", typed, got, want)
		}
	}
}
