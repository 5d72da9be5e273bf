package files

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/edit"
)

var (
	// AnyPath matches an absolute path, in its first group.
	AnyPath = regexp.MustCompile(`(?:^|[\s"'=,:\[({])((?:/[A-Za-z0-9_.@+-]+)+)`)
	// logs are flags whose file the program writes.
	logs = regexp.MustCompile(`(^|-)log(-path|-file|-dir|-outputs)?$`)
	// tlsFiles are the flags for certificates and keys, which may be in the operating system's directories.
	tlsFiles  = regexp.MustCompile(`(^|-)((cert|key|ca)-?file|certificate-authority|client-certificate|client-key)$`)
	publicCAs = regexp.MustCompile(`/(ca-certificates\.crt|(tls-)?ca-bundle\.(crt|pem)|cert\.pem)$`)
	// configuration are the endings by which a document is known to name another one.
	configuration = regexp.MustCompile(`\.(pem|crt|cert|cer|key|pub|conf|config|kubeconfig|ya?ml|json|toml|csv|env|so)$`)
)

// PathsIn returns the files and directories that a unit's flags and settings name.
func PathsIn(u edit.Unit) []string {
	out := pathsInFlags(u.ResolvedFlags())
	for _, p := range u.Setting("Service", "WorkingDirectory") {
		out = append(out, paths(strings.TrimLeft(p, "-"))...)
	}
	return out
}

// pathsInFlags returns the paths that flags name; of a log file, its directory.
func pathsInFlags(flags edit.Flags) (out []string) {
	for _, f := range flags {
		if system.MatchString(f.Value) && tlsFiles.MatchString(f.Name) && !publicCAs.MatchString(f.Value) {
			out = append(out, path.Clean(f.Value))
		}
		if !logs.MatchString(strings.ReplaceAll(f.Name, "_", "-")) {
			out = append(out, paths(f.Value)...)
			continue
		}
		for _, p := range paths(f.Value) {
			out = append(out, path.Dir(p))
		}
	}
	return out
}

// NamedIn are the files of configuration that a document names.
func NamedIn(text []byte) []string {
	if !IsText(text) {
		return nil
	}
	return slices.DeleteFunc(paths(string(text)), func(p string) bool { return !configuration.MatchString(p) })
}

// namedBy is like NamedIn, and adds the files that a kubeconfig or a kubelet's configuration names relative to its own directory.
func namedBy(file string, text []byte) []string {
	named := NamedIn(text)
	_, _ = edit.ReplaceScalars(string(text), func(keys []string, value string) string { // other formats have no such paths
		if tlsKeys.MatchString(keys[len(keys)-1]) && value != "" && !path.IsAbs(value) {
			named = append(named, paths(edit.Resolve(path.Dir(file), value))...)
		}
		return value
	})
	return named
}

var tlsKeys = regexp.MustCompile(`^(certificate-authority|client-(certificate|key)|(tlsCert|tlsPrivateKey|clientCA)File)$`)

// IsText reports whether a file has no NUL byte.
func IsText(b []byte) bool { return !slices.Contains(b, 0) }

// system are files of the operating system, and those that last no longer than it runs.
var system = regexp.MustCompile(`^/((usr/)?(s?bin|share)|(var/)?run|dev|lib(64)?|proc|sys|tmp|` +
	`etc/(resolv\.conf|hosts|ssl/(certs|cert\.pem|openssl\.cnf)|pki/(tls|ca-trust)))(/|$)|^/etc/(ssl|pki)$`)

func paths(text string) (out []string) {
	for _, m := range AnyPath.FindAllStringSubmatch(text, -1) {
		if p := path.Clean(m[1]); !system.MatchString(p) {
			out = append(out, p)
		}
	}
	return out
}
