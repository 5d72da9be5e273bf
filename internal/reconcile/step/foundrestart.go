package step

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// encryptInKubeadm does the same in kubeadm's configuration, so that the flag survives kubeadm upgrade, and kubeadm join sets it.
func encryptInKubeadm(e remote.Env, doc *kubeadm.Document) error {
	text, err := doc.Text()
	if err != nil {
		return err
	}
	cc, err := kubeadm.Read(text)
	if err != nil || !e.Goal.KubeadmLacksEncryption(cc, e.Shared) {
		return err
	}
	return doc.SetFlag(model.APIServer.String(), component.EncryptionFlag, e.Goal.Layout.PKI.Encryption)
}
