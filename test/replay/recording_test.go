package replay

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/testenv"
)

const recordingFile = "testdata/cluster.json.zst"

// recording is one cluster in several states.
type recording struct {
	File      string // the cluster file that was applied
	LBDigest  string // SHA-256 of the quorate-lb on its hosts
	Snapshots map[string]snapshot
}

// snapshot is what hosts, etcd and the API responded at one time.
type snapshot struct {
	At    time.Time
	Hosts map[model.HostID]responses
	Etcd  struct {
		observe.EtcdView
		Err string
	}
	API struct {
		observe.APIView
		Err string
	}
}

// responses are the output of a host's scripts, by section, or the reason why it was unreachable.
type responses struct {
	Inspect, Doctor map[string]string
	Err             string
}

// load parses a cluster file, and names its binaries as `quorate plan` does.
func (r recording) load(t *testing.T, text string) (*spec.Cluster, goal.Artifacts) {
	t.Helper()
	file, _, err := spec.Parse("cluster.yaml", []byte(text))
	testenv.Check(t, err)
	versions, err := goal.VersionsOf(file)
	testenv.Check(t, err)
	lb := artifact.File{Name: artifact.Balancer}
	lb.SHA256 = r.LBDigest
	arts := goal.Artifacts{Versions: versions}
	for _, name := range artifact.Flavour(file.Spec.Kubernetes.Flavour, false).Binaries {
		arts.AMD64.Binaries = append(arts.AMD64.Binaries, artifact.File{Name: name})
	}
	arts.AMD64.Binaries = append(arts.AMD64.Binaries, lb)
	return file, arts
}
