package units

import (
	"cmp"
	"context"
	"fmt"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// signingKey returns the path of the key that signs service account tokens. In old clusters, only the controller manager has it.
func (h Host) signingKey() string {
	return cmp.Or(h.flag("kube-apiserver", "service-account-signing-key-file"),
		h.flag("kube-controller-manager", "service-account-private-key-file"))
}

// findPublicKey returns the file with which the API server verifies new tokens. If it has several, their order means nothing, so they
// are compared with the signing key, which is held in memory only.
func (h Host) findPublicKey(ctx context.Context, from host.Host) (string, error) {
	api, _ := h.Service("kube-apiserver")
	files := api.flags.Get("service-account-key-file")
	if len(files) < 2 || h.signingKey() == "" {
		return cmp.Or(api.Flag("service-account-key-file"), api.Flag("tls-private-key-file")), nil
	}
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	private, err := from.ReadFile(ctx, h.signingKey())
	if err != nil {
		return "", err
	}
	for _, file := range files {
		public, err := from.ReadFile(ctx, file)
		if err != nil || (pki.KeyPair{Private: private, Public: public}).Matches() {
			return file, err
		}
	}
	return "", fmt.Errorf("no --service-account-key-file of its API server has the public key for %s", h.signingKey())
}
