// Command testbinaries adds the binaries that tests need besides the defaults to the artifact store, so that no test has to build them
// within its time limit: the etcdutl that restores old versions of etcd, and the containerd and runc that adopt names for new nodes.
package main

import (
	"context"
	"fmt"
	"log"
	"runtime"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
)

func main() {
	if err := fetch(context.Background()); err != nil {
		log.Fatal("testbinaries: ", err)
	}
}

func fetch(ctx context.Context) error {
	versions, err := artifact.Resolve(release.Default, map[string]string{"etcd": release.FallbackEtcdutl,
		"containerd": release.Recommended("containerd"), "runc": release.Recommended("runc")})
	if err != nil {
		return err
	}
	store, err := artifact.OpenStore("")
	if err != nil {
		return err
	}
	source, err := artifact.NewSource("auto", store, artifact.Trust{}, "")
	if err != nil {
		return err
	}
	fmt.Println("testbinaries: fetching etcdutl, containerd and runc; the first time, this can take several minutes")
	_, err = source.Fetch(ctx, versions, runtime.GOARCH, []string{"etcdutl", "containerd", "containerd-shim-runc-v2", "ctr", "runc"}, nil)
	return err
}
