package goal

import (
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// NoRotation returns why the file rules out rotating a key, or "" if it does not.
func (g *Goal) NoRotation(key model.Key) string {
	for _, flag := range []string{"etcd-prefix", "etcd-servers-overrides"} {
		if len(g.File.Spec.Components[model.APIServer.String()].ExtraArgs[flag]) > 0 && key == model.EncryptionKey {
			return UnknownStorage(flag)
		}
	}
	return ""
}

// UnknownStorage explains why a flag of the API server rules out rotating the encryption key.
func UnknownStorage(flag string) string {
	return "with --" + flag + ", quorate cannot tell where etcd stores Secrets, so it cannot verify that none of them needs the old key"
}

// KubeadmLacksEncryption reports whether kubeadm's configuration should name the encryption configuration that quorate has written, and
// does not. Outside the certificates directory, the flag would not work without the user's own volume.
func (g *Goal) KubeadmLacksEncryption(cc kubeadm.Stored, keys *pki.Shared) bool {
	at := g.Layout.PKI
	return keys != nil && keys.Generations()[model.EncryptionKey] > 0 && strings.HasPrefix(at.Encryption, at.Dir+"/") &&
		len(cc.Flag(model.APIServer.String(), component.EncryptionFlag)) == 0
}
