package inspect

import (
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestKubeletFiles(t *testing.T) {
	const node = `KUBELET_FILES=yes AT_POD_LOGS=logs AT_KUBERNETES=$PWD/etc AT_KUBELET_CONF=etc/kubelet.conf
AT_KUBELET_CONFIG=lib/config.yaml AT_KUBELET_CLIENT=lib/pki/client.pem AT_KUBELET_FLAGS=lib/flags
frame() { :; }; unit_file() { :; }; systemctl() { [ $1 = cat ] && cat unit; }
mkdir -p logs etc lib/pki; echo x >lib/config.yaml; touch etc/own.yaml; echo lib/pki/client.pem >etc/kubelet.conf
echo "ExecStart=kubelet --kubeconfig=etc/kubelet.conf --config=lib/config.yaml" >unit
moved() { mv lib datalib; echo datalib/pki/client.pem >etc/kubelet.conf; echo --config=datalib/config.yaml >unit; }
installer() { echo "EnvironmentFile=-$PWD/etc/env" >unit; echo "A=--kubeconfig=etc/kubelet.conf --config=$PWD/etc/own.yaml" >etc/env; }
`
	for accident, want := range map[string]KubeletFiles{
		"":                              {Ran: true},
		"moved":                         {Ran: true},
		"rm -r logs lib etc":            {},
		"rm -r lib etc":                 {Ran: true, Lost: []string{"etc/kubelet.conf", "lib/config.yaml"}},
		"rm -r lib":                     {Ran: true, Lost: []string{"lib/config.yaml", "lib/pki"}},
		": >etc/kubelet.conf":           {Ran: true, Lost: []string{"etc/kubelet.conf"}},
		"installer; rm lib/config.yaml": {Ran: true},
		"installer; rm -r etc":          {Ran: true, Custom: []string{"/etc/env"}},
		"installer; rm etc/*.*":         {Ran: true, Lost: []string{"etc/kubelet.conf"}, Custom: []string{"/etc/own.yaml"}},
	} {
		sh := exec.Command("sh", "-c", node+accident+"\n"+kubeletFilesText)
		sh.Dir, sh.Stderr = t.TempDir(), os.Stderr
		if got := readKubeletFiles(strings.ReplaceAll(string(testenv.Must(sh.Output())), sh.Dir, "")); !reflect.DeepEqual(got, want) {
			t.Errorf("after %q: %+v, want %+v", accident, got, want)
		}
	}
}
