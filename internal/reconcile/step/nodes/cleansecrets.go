package nodes

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/lists"
)

// secretVariables sets $secrets to the secret files of the components, and $secrets_in_use to those of the services that keep running.
// A file comes before the one that refers to it, so that an interrupted cleanup finds the rest again.
func secretVariables(inv inventory.Inventory) string {
	var own []string
	for _, f := range slices.Backward(inv.CoreFiles()) {
		if f.IsSecret() && !f.IsUnit() {
			own = append(own, f.Path)
		}
	}
	if inv.Incomplete {
		inv.UsedElsewhere = slices.Concat(inv.UsedElsewhere, own)
	}

	words := func(paths []string) string { return strings.Join(lists.Where(paths, inventory.IsPlain), " ") }
	return "secrets='" + words(own) + "' secrets_in_use='" + words(inv.UsedElsewhere) + "'\n"
}
