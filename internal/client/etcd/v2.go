package etcd

import (
	"context"
	"encoding/json"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// V2Function defines the shell function "v2_keys URL CERT KEY", whose output DescribeV2 reads.
var V2Function = service.RetryWithOpenSSL + `
v2_keys() {
	curl -qgskf --noproxy '*' -m 3 --cert "$2" --key "$3" "$1/v2/keys/" || retry_with_openssl $? 3 "$1/v2/keys/" "$2" "$3" || true
}
`

// V2Data describes what the member on a host serves from its v2 store, which snapshots omit. It returns "" if that is nothing.
func V2Data(ctx context.Context, h host.Runner, at layout.Layout) (string, error) {
	call := `v2_keys "$SCHEME_ETCD://$at_etcd:$PORT_ETCD_CLIENT" $AT_ETCD_CLIENT_CERT $AT_ETCD_CLIENT_KEY`
	reply, err := host.Query(ctx, h, host.Script{What: "list etcd's v2 keys", Secret: true,
		Text: at.Script(service.Where(at) + V2Function + "frame v2\n" + call + "\nframe_end\n")})
	return DescribeV2(reply.Text("v2")), err
}

// DescribeV2 names the top-level keys in a response of the v2 API, or returns "" if there are none.
func DescribeV2(response string) string {
	type node struct{ Key string }
	var root struct{ Node struct{ Nodes []node } }
	if json.Unmarshal([]byte(response), &root) != nil || len(root.Node.Nodes) == 0 {
		return ""
	}

	keys := lists.Map(root.Node.Nodes, func(n node) string { return plain.Line(n.Key) })
	slices.Sort(keys)
	return "the keys in etcd's v2 store (" + lists.Abridge(keys, ", ", 5) + ")"
}

// V2Advice says how to keep the keys that DescribeV2 names.
const V2Advice = "copy them with `ETCDCTL_API=2 etcdctl`, and set them again after a restore"
