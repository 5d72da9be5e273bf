package edit

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
)

// entries returns the path to a field in each cluster or user of a kubeconfig, starting with the current context's.
func (d document) entries(f Field) (paths [][]string) {
	in, key := fields[f].in, fields[f].key
	list := d.find(in + "s")
	if list == nil {
		return nil
	}
	current := d.scalar(append(d.named("contexts", "context", d.scalar("current-context")), in)...)
	for i := range list.Content {
		at := len(paths)
		if current != "" && d.scalar(in+"s", strconv.Itoa(i), "name") == current {
			at = 0
		}
		paths = slices.Insert(paths, at, []string{in + "s", strconv.Itoa(i), in, key})
	}
	return paths
}

// InAllEntries returns a field of each cluster or user in a kubeconfig, starting with the current context's. Embedded data is decoded,
// and a missing field is empty. It returns nil for any other file.
func InAllEntries(kubeconfig []byte, f Field) (values [][]byte) {
	d, err := readDocument(string(kubeconfig))
	if err != nil {
		return nil
	}
	for _, path := range d.entries(f) {
		value := []byte(d.scalar(path...))
		if f == CAData || f == ClientCertData || f == ClientKeyData {
			if value, err = base64.StdEncoding.AppendDecode(nil, value); err != nil {
				value = nil
			}
		}
		values = append(values, value)
	}
	return values
}

// InUse is like InAllEntries for the current context alone or, without one, for the first entry.
func InUse(kubeconfig []byte, f Field) []byte {
	if values := InAllEntries(kubeconfig, f); len(values) > 0 && len(values[0]) > 0 {
		return values[0]
	}
	return nil
}

// SetInUse changes the field that InUse reads. The value is not encoded.
func SetInUse(kubeconfig []byte, f Field, value string) ([]byte, error) {
	d, err := readDocument(string(kubeconfig))
	if err != nil {
		return nil, err
	}
	paths := d.entries(f)
	if len(paths) == 0 || d.find(paths[0]...) == nil {
		return nil, fmt.Errorf("it has no %s", f)
	}
	d, err = d.set(paths[0], value)
	return []byte(d.text), err
}

// ReplaceData passes the embedded data of a field in each cluster or user through replace.
func ReplaceData(kubeconfig []byte, f Field, replace func([]byte) []byte) ([]byte, error) {
	text, err := ReplaceScalars(string(kubeconfig), func(path []string, value string) string {
		if old, err := base64.StdEncoding.DecodeString(value); err == nil && path[len(path)-1] == f.String() {
			if data := replace(old); !slices.Equal(data, old) {
				return base64.StdEncoding.EncodeToString(data)
			}
		}
		return value
	})
	return []byte(text), err
}
