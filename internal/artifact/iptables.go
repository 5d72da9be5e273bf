package artifact

import (
	"context"
	_ "embed"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed iptables.sh
var iptablesScript string

// ProxyTools says which optional programs a locally built kube-proxy image has.
type ProxyTools struct {
	IPTables bool `json:"iptables,omitempty"`       // iptables with the nf_tables backend, and conntrack
	Legacy   bool `json:"iptablesLegacy,omitempty"` // the legacy backend too
	IPVS     bool `json:"ipvs,omitempty"`           // ipset and modprobe too
}

const nftBackend = "/usr/sbin/xtables-nft-multi"

// localProxyTools returns the programs that this machine has, and its file for each path in the image, apart from shared libraries.
func localProxyTools() (has ProxyTools, files map[string]string) {
	files = map[string]string{}
	addAll := func(paths ...string) bool {
		found := map[string]string{}
		for _, at := range paths {
			var err error
			if found[at], err = lookTool(path.Base(at)); err != nil {
				return false
			}
		}
		maps.Copy(files, found)
		return true
	}
	if !addAll(nftBackend, "/usr/sbin/conntrack") {
		return has, nil
	}
	for _, extension := range iptablesExtensions(files[nftBackend]) {
		files[extension], has.IPTables = extension, true
	}
	if !has.IPTables {
		return has, nil
	}
	has.Legacy, has.IPVS = addAll("/usr/sbin/xtables-legacy-multi", "/bin/sh"), addAll("/usr/sbin/ipset", "/usr/sbin/modprobe")
	return has, files
}

// iptablesExtensions returns the extensions below a program's prefix. Without a merged /usr, those of a program in /sbin may be in /usr.
func iptablesExtensions(program string) (all []string) {
	resolved, err := filepath.EvalSymlinks(program)
	if err != nil {
		return nil
	}
	for _, lib := range []string{"lib/*", "lib*", "usr/lib/*", "usr/lib*"} {
		found, _ := filepath.Glob(filepath.Join(filepath.Dir(filepath.Dir(resolved)), lib, "xtables", "*.so"))
		all = append(all, lists.Where(found, resolves)...)
	}
	return all
}

func resolves(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// addProxyTools adds the programs that this machine has, and their shared libraries. It returns the scripts that go with them.
func addProxyTools(ctx context.Context, files map[string]string) (scripts []systemFile, err error) {
	has, tools := localProxyTools()
	if !has.IPTables {
		return nil, nil
	}
	maps.Copy(files, tools)
	if err := addDependencies(ctx, files, slices.Collect(maps.Values(tools))...); err != nil {
		return nil, err
	}
	if has.IPVS {
		addDecompressors(files)
	}
	for _, name := range []string{"iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore"} {
		if at := "/usr/sbin/" + name; has.Legacy {
			scripts = append(scripts, systemFile{at: at, text: iptablesScript, sum: host.Sum([]byte(iptablesScript))})
		} else {
			files[at] = tools[nftBackend]
		}
	}
	return scripts, nil
}

// addDecompressors adds the libraries for compressed kernel modules. A recent modprobe loads them on demand, so ldd does not list them.
func addDecompressors(files map[string]string) {
	for _, at := range slices.Collect(maps.Keys(files)) {
		for _, name := range []string{"liblzma.so.5", "libzstd.so.1", "libz.so.1"} {
			if library := path.Join(path.Dir(at), name); path.Base(at) == "libc.so.6" && resolves(library) {
				files[library] = library
			}
		}
	}
}
