package refs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// maxHere is the size limit for files on this machine, in bytes.
const maxHere = 4 << 20

// OnThisMachine searches the operator's kubeconfigs and the hosts file. The kubeconfigs are those in .kube under home, and those in
// listed, the value of KUBECONFIG.
func (c Cluster) OnThisMachine(home, listed, hostsFile string) (out []Mention, notChecked []string) {
	paths := filepath.SplitList(listed)
	if found, err := filepath.Glob(filepath.Join(home, ".kube", "*")); err == nil && home != "" {
		paths = append(paths, found...)
	}
	for _, p := range lists.Set(paths) {
		if info, err := os.Stat(p); err != nil || !info.Mode().IsRegular() {
			continue // a cache directory, or missing
		}
		text, err := localfile.Read(p, maxHere)
		if err != nil {
			notChecked = append(notChecked, err.Error())
			continue
		}
		if seen, err := c.servers(text, Mention{Host: Here, Kind: Kubeconfig, Place: p}); err == nil {
			out = append(out, seen...)
		}
	}
	text, err := localfile.Read(hostsFile, maxHere)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		notChecked = append(notChecked, err.Error())
	}
	return append(out, c.mentions(string(text), Mention{Host: Here, Kind: HostsFile, Place: hostsFile})...), notChecked
}
