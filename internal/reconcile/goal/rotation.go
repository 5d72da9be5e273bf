package goal

import "quorate.dev/quorate/internal/model"

// NoRotation returns why the file rules out rotating a key, or "" if it does not.
func (g *Goal) NoRotation(key model.Key) string {
	if g.File.Spec.Adopted != nil {
		return "quorate cannot rotate the keys of adopted clusters yet"
	}
	for _, flag := range []string{"etcd-prefix", "etcd-servers-overrides"} {
		if _, set := g.File.Spec.Components[model.APIServer.String()].ExtraArgs[flag]; set && key == model.EncryptionKey {
			return "with --" + flag + ", quorate cannot tell where etcd stores Secrets, so it cannot verify that none of them needs the old key"
		}
	}
	return ""
}
