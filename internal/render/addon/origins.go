package addon

import "quorate.dev/quorate/internal/render/component"

// These functions return the base add-ons and the cluster DNS, depending on who set up the cluster. An adopted cluster already has
// everything except quorate's RBAC bindings.

func ofKubeadm(sc component.Inputs, _ []byte) (base []Addon, dns Addon, err error) {
	return byKubeadm(sc)
}

func adoptedKubeadm(component.Inputs, []byte) (base []Addon, dns Addon, err error) {
	return []Addon{{Name: AddonRBAC, Objects: bindings()}}, Addon{}, nil
}

// adoptedUnits omits the binding for kubelets: its API servers use their own user name, and common guides give their binding the same name
// as quorate's.
func adoptedUnits(component.Inputs, []byte) (base []Addon, dns Addon, err error) {
	return []Addon{{Name: AddonRBAC, Objects: ownBindings()}}, Addon{}, nil
}
