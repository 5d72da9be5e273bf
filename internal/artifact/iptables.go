package artifact

import (
	"context"
	"os"
	"path/filepath"
	"slices"
)

// iptablesFiles returns what kube-proxy's iptables mode needs, apart from shared libraries: the file on this machine for each path in the
// image. It returns nil if anything is missing. The backend is nf_tables, as on the hosts that quorate sets up.
func iptablesFiles() map[string]string {
	iptables, err := lookTool("xtables-nft-multi")
	if err != nil {
		return nil
	}
	conntrack, err := lookTool("conntrack")
	if err != nil {
		return nil
	}
	resolved, err := filepath.EvalSymlinks(iptables)
	if err != nil {
		return nil
	}
	prefix := filepath.Dir(filepath.Dir(resolved)) // the extensions are installed below the same prefix
	debian, _ := filepath.Glob(filepath.Join(prefix, "lib", "*", "xtables", "*.so"))
	others, _ := filepath.Glob(filepath.Join(prefix, "lib*", "xtables", "*.so"))
	files := map[string]string{}
	for _, extension := range slices.Concat(debian, others) {
		if _, err := os.Stat(extension); err == nil {
			files[extension] = extension
		}
	}
	if len(files) == 0 {
		return nil
	}
	files["/usr/sbin/conntrack"] = conntrack
	for _, name := range []string{"iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore"} {
		files["/usr/sbin/"+name] = iptables
	}
	return files
}

// addIPTables adds those files and their shared libraries, if this machine has them.
func addIPTables(ctx context.Context, files map[string]string) error {
	var objects []string
	for at, from := range iptablesFiles() {
		files[at], objects = from, append(objects, from)
	}
	if len(objects) == 0 {
		return nil
	}
	return addDependencies(ctx, files, objects...)
}

// ProxyModes returns the modes that a set's kube-proxy image supports if it was built locally, and nil for the upstream image.
func (s *Store) ProxyModes(set File) ([]string, error) {
	all, err := s.List()
	for _, l := range all {
		switch {
		case l.Record.SHA256 != set.SHA256:
		case l.Record.IPTables:
			return []string{"nftables", "iptables"}, nil
		case l.Record.NFT != "":
			return []string{"nftables"}, nil
		}
	}
	return nil, err
}
