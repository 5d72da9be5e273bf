package run

import (
	"os/exec"
	"testing"
)

func TestPruneKeepsWhatIsInUse(t *testing.T) {
	const setup = `AT_VERSIONS=$PWD/v AT_STORE=$PWD/store; mkdir v store seed
touch -d yesterday seed/22 store/23 store/24 store/25 store/images-old.tar; touch -d tomorrow store/images-new.tar
ln -s "$PWD/seed/22" v/kubeadm@v1.22.4; ln -s "$PWD/store/23" v/kubelet@v1.23.6
ln -s "$PWD/store/24" v/kubelet@v1.24.3; ln -s "$PWD/store/25" v/kubelet@v1.25.3
`
	cmd := exec.Command("sh", "-euc", setup+pruneScript+"echo */*", "sh", "v1.24.3", "24")
	cmd.Dir = t.TempDir()
	const want = "seed/22 store/24 store/25 store/images-new.tar v/kubelet@v1.24.3 v/kubelet@v1.25.3\n"
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("%v; left %s", err, out)
	}
}
