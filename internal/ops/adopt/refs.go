package adopt

import (
	"context"
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
)

//go:embed refs.sh
var refsScript string

// findReferences searches the hosts for files that contain the address of a control plane node or an etcd member.
func (f *Survey) findReferences(ctx context.Context) {
	var addresses []string
	for _, m := range f.Machines {
		if m.ControlPlane() || m.Member != nil {
			addresses = append(addresses, m.Internal)
		}
	}
	host.Each(f.Machines, func(i int, m Machine) {
		if m.Seen.Err != nil {
			return
		}
		text := "PLACES='" + strings.Join(layout.References, " ") + "' KNOWN='" + strings.Join(layout.OwnReferences, "|") + "'\n" + refsScript
		out, _ := host.Output(ctx, m.conn, host.Script{What: "search for files with a server's address", Text: layout.Kubeadm().Script(text),
			Args: []string{strings.Join(addresses, " ")}}) // the list is only informative
		f.Machines[i].Seen.References = strings.Fields(out)
	})
}
