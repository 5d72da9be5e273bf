package observe

import (
	"fmt"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/component"
)

// keysAt returns the paths of the shared keys. Once a control plane node has an encryption configuration that no rotation has written,
// the keys of a node without one are incomplete rather than older.
func keysAt(g *goal.Goal, facts map[model.HostID]inspect.Facts) layout.PKI {
	at := g.Layout.PKI
	for id, f := range facts {
		if s := (pki.Shared{Encryption: f.Files[at.Encryption]}); s.Encryption != nil && g.Host(id).Node.ControlPlane &&
			s.Generations()[model.EncryptionKey] == 0 {
			at.EncryptionOptional = false
		}
	}
	return at
}

// lacksEncryption reports whether an API server is known to run without an encryption configuration.
func lacksEncryption(f inspect.Facts) bool {
	argv := f.Services[model.APIServer].Argv
	return len(argv) > 1 && !edit.ReadArguments(argv[1:]).Has(component.EncryptionFlag)
}

// NoEncryptionKey returns a note if the file asks for encryption at rest, and the key has not been created yet.
func (o *Observation) NoEncryptionKey() []string {
	at := o.Goal.Layout.PKI
	if !at.EncryptionOptional || o.Shared == nil || len(o.Shared.Encryption) > 0 {
		return nil
	}
	return []string{fmt.Sprintf("spec.encryption.provider is %s, but no reachable control plane node has %s; to encrypt Secrets at rest, "+
		"run quorate rotate %s", o.Goal.File.Spec.Encryption.Provider, at.Encryption, model.EncryptionKey)}
}
