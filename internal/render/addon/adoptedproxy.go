package addon

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// ProxyEdit is the configuration of an adopted kube-proxy with the cluster file's settings.
type ProxyEdit struct {
	Text     string
	Changed  []string // the top-level fields that differ from the ConfigMap
	From, To string   // the modes; "" if the ConfigMap cannot be read
}

// EditProxy applies the file's settings, and keeps all others. It switches the mode only to nftables and back. kube-proxy then removes
// the old rules itself, which it does not do between iptables and IPVS; and a file from before a manual switch must not undo that.
func EditProxy(is kubeapi.ProxyConfig, file spec.Spec) ProxyEdit {
	fields := proxyFields(is.Working())
	if fields == nil {
		return ProxyEdit{}
	}
	mode, _ := fields["mode"].(string)
	mode = cmp.Or(mode, "iptables")
	edit := ProxyEdit{From: mode, To: mode}
	component.Overlay(fields, file.KubeProxyConfiguration)
	if to := file.Network.ProxyMode; !file.Network.KeepsProxyMode && (to == "nftables" || mode == "nftables" && to == is.FormerMode) {
		fields["mode"], edit.To = to, to
	}
	text, err := yaml.Marshal(fields)
	if err != nil {
		return ProxyEdit{}
	}
	edit.Text = string(text)
	have, want := proxyFields(is.Text), proxyFields(edit.Text) // parsed alike, so that numbers have the same type
	maps.Copy(fields, have)
	edit.Changed = lists.Where(slices.Sorted(maps.Keys(fields)), func(key string) bool { return !reflect.DeepEqual(have[key], want[key]) })
	return edit
}

func proxyFields(text string) (fields map[string]any) {
	if yaml.Unmarshal([]byte(text), &fields) != nil {
		return nil
	}
	return fields
}
