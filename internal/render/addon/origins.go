package addon

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
)

// origins has, for each origin, a function that returns the base add-ons and the cluster DNS. An adopted cluster already has everything
// except quorate's RBAC bindings.
var origins = [model.NumOrigins]func(sc component.Inputs, ca []byte) (base []Addon, dns Addon, err error){
	model.OwnUnits: own,
	model.OwnPods:  func(sc component.Inputs, _ []byte) ([]Addon, Addon, error) { return byKubeadm(sc) },
	model.FoundPods: func(component.Inputs, []byte) ([]Addon, Addon, error) {
		return []Addon{{Name: AddonRBAC, Objects: bindings()}}, Addon{}, nil
	},
	// Its API servers use their own user name for kubelets, and common guides give their binding the same name as quorate's.
	model.FoundUnits: func(component.Inputs, []byte) ([]Addon, Addon, error) {
		return []Addon{{Name: AddonRBAC, Objects: ownBindings()}}, Addon{}, nil
	},
}
