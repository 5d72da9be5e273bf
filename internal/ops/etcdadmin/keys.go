package etcdadmin

import (
	"archive/tar"
	"bytes"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// KeyHosts returns the hosts that have all the keys needed to restore a snapshot elsewhere: those that encrypt its Secrets, and
// those that signed the tokens and certificates in use. The files are pki.SharedPaths.
func (g *Guard) KeyHosts() []model.HostID {
	return lists.Where(g.Seen.Have.IDs(), func(id model.HostID) bool { return g.Seen.Have.Hosts[id].Keys.Is(model.SharedKeys) })
}

// keysTar archives the cluster's keys under their paths on a host, so that `tar -C / -xpf` restores them.
func keysTar(s pki.Shared, at layout.PKI, now time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range s.Files(at) {
		h := &tar.Header{Name: strings.TrimPrefix(f.Path, "/"), Mode: int64(f.Mode), Size: int64(len(f.Content)), ModTime: now,
			Typeflag: tar.TypeReg, Uname: "root", Gname: "root"}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.Content); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}
