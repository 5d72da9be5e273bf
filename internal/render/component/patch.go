package component

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	documents "k8s.io/apimachinery/pkg/util/yaml"
	kubelet "k8s.io/kubelet/config/v1beta1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
)

// patchKubelet applies the user's patches to a kubelet's configuration, as kubeadm does on each host. The type has no merged lists, so a
// strategic merge patch is equivalent to a JSON merge patch.
func (c Inputs) patchKubelet(config []byte) ([]byte, error) {
	patches := c.PatchesFor(spec.PatchKubelet)
	if len(patches) == 0 {
		return config, nil
	}
	text, err := yaml.YAMLToJSON(config)
	if err != nil {
		return nil, err
	}
	for _, p := range patches {
		if text, err = applyPatch(text, p); err != nil {
			return nil, fmt.Errorf("%s in spec.patchesFolder: %w", p.Name, err)
		}
	}
	if config, err = yaml.JSONToYAML(text); err != nil {
		return nil, err
	}
	if err := yaml.UnmarshalStrict(config, new(kubelet.KubeletConfiguration)); err != nil {
		return nil, fmt.Errorf("the kubelet configuration cannot be read after applying spec.patchesFolder: %w", err)
	}
	return config, nil
}

func applyPatch(text []byte, p spec.Patch) ([]byte, error) {
	docs := documents.NewYAMLReader(bufio.NewReader(bytes.NewReader(p.Content)))
	for {
		doc, err := docs.Read()
		if errors.Is(err, io.EOF) {
			return text, nil
		}
		if err != nil {
			return nil, err
		}
		if doc, err = yaml.YAMLToJSON(doc); err != nil {
			return nil, err
		}
		if p.Type != "json" {
			text, err = jsonpatch.MergePatch(text, doc)
		} else {
			var operations jsonpatch.Patch
			if operations, err = jsonpatch.DecodePatch(doc); err == nil {
				text, err = operations.Apply(text)
			}
		}
		if err != nil {
			return nil, err
		}
	}
}
