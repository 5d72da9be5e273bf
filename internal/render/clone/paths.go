package clone

import (
	"path"
	"regexp"

	"quorate.dev/quorate/internal/backup/files"
)

// inName replaces a host's name where it is a whole part of a longer name: cp1 is in member-cp1-key.pem, and not in cp10.pem.
// Only the last match counts, so that a host called etcd can have etcd-member-etcd.
func inName(name, host, with string) string {
	m := regexp.MustCompile(`^((?:.*[^A-Za-z0-9])?)` + regexp.QuoteMeta(host) + `((?:[^A-Za-z0-9].*)?)$`).FindStringSubmatch(name)
	if m == nil {
		return name
	}
	return m[1] + with + m[2]
}

// PathFor returns the path that a key or certificate named after one host has on another. Other paths do not change.
func PathFor(file, from, to string) string {
	if !keyMaterial.MatchString(file) {
		return file
	}
	return path.Join(path.Dir(file), inName(path.Base(file), from, to))
}

// NamedAfter reports whether a key or certificate has a host's name in its file name.
func NamedAfter(file, host string) bool { return PathFor(file, host, host+"-") != file }

var keyMaterial = regexp.MustCompile(`\.(pem|crt|cert|cer|key)$`)

// Path returns the path on the new host that corresponds to a file of the existing one.
func (p Pair) Path(file string) string {
	if !p.InNames {
		return file
	}
	return PathFor(file, p.From.Name, p.To.Name)
}

// Paths applies Path to every path in the text of a unit or environment file.
func (p Pair) Paths(text []byte) []byte {
	return files.AnyPath.ReplaceAllFunc(text, func(match []byte) []byte {
		at := files.AnyPath.FindSubmatchIndex(match)[2]
		return append(match[:at:at], p.Path(string(match[at:]))...)
	})
}
