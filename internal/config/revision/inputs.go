package revision

import (
	"bytes"
	"fmt"

	"quorate.dev/quorate/internal/config/spec"
)

// InputsDigest identifies a cluster file together with its patches and its own network manifest, wherever those are stored. It leaves
// out the contents of secret files, because hosts store the result.
func InputsDigest(file *spec.Cluster, manifest []byte, patches []spec.Patch) (string, error) {
	text, err := spec.Marshal(spec.WithoutPaths(file))
	if err != nil {
		return "", err
	}

	if !file.Spec.Network.HasPlugin() { // a plugin's manifest follows from the file, and may not have been fetched yet
		text = fmt.Appendf(text, "---\n%s\n", manifest)
	}
	for _, p := range patches {
		text = fmt.Appendf(text, "--- %s\n%s\n", p.Name, p.Content)
	}
	return Digest(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))), nil
}
