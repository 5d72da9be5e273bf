package service

import (
	_ "embed"
	"path"
)

// podRetry is embedded in single quotes, so it must not contain any.
//
//go:embed podretry.sh
var podRetry string

//go:embed watchpods.sh
var watchPods string

// RetryWhenTerminated returns a script to run just before the manifests of the static pods $1, $2, … change. In the background, it has
// the kubelet start each new pod as soon as the old one has terminated. It does nothing for a pod that stays. The old pod is found by its
// logs, because its container may have exited; only a static pod has a UID of 32 characters.
func (k StaticPods) RetryWhenTerminated() string {
	return "RETRY='" + k.workloads() + podRetry + "'\n" + watchPods
}

// HiddenManifest returns where that script leaves a manifest if the host loses power while it runs.
func HiddenManifest(manifest string) string {
	return path.Join(path.Dir(manifest), "."+path.Base(manifest)+".quorate")
}
