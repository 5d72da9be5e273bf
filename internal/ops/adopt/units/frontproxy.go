package units

import (
	"bytes"
	"context"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// findFrontProxyCA returns the aggregation layer's own CA, if it is valid and a usable key is beside it. That is held in memory only.
func (h Host) findFrontProxyCA(ctx context.Context, from host.Host) (layout.Pair, error) {
	at := path.Clean(h.flag("kube-apiserver", "requestheader-client-ca-file"))
	ca, _ := lists.Find(h.Certs, func(c Certificate) bool { return c.Path == at })
	key, hasKey := lists.Find(h.Keys, func(k Key) bool { return slices.Contains(keysBeside(at), k.Path) })
	isClusterCA := bytes.Equal(ca.text, h.certText(h.paths()["ca"]))
	if !ca.CA || !hasKey || isClusterCA || h.now.After(ca.Until) {
		return layout.Pair{}, nil
	}

	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	private, err := from.ReadFile(ctx, key.Path)
	if _, matches := pki.KeyOf(private, [][]byte{ca.text}); !matches {
		return layout.Pair{}, err
	}
	return layout.Pair{Cert: at, Key: key.Path}, nil
}

// frontProxyCA returns the one that all control plane nodes have at the same paths. Otherwise it returns nothing, and the cluster CA
// stands in for it, because a missing key would rule out adding control plane nodes.
func (m *maker) frontProxyCA() layout.Pair {
	first := m.first.frontProxy
	differs := func(h Host) bool {
		same := h.frontProxy == first && bytes.Equal(h.certText(first.Cert), m.first.certText(first.Cert))
		return h.runs(model.APIServer) && !same
	}
	if slices.ContainsFunc(m.Hosts, differs) {
		return layout.Pair{}
	}
	return first
}
