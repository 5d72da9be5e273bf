package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestOnlyEditedKubeletFieldsAreCompared(t *testing.T) {
	const same, other = "{maxPods: 150}", "{maxPods: 110}"
	for name, c := range map[string]struct {
		stored, node, configMap, recorded string
		nodeDue, configMapDue             bool
	}{
		"adopted from a node":        {"", same, other, "", false, false},
		"adopted from the ConfigMap": {"", other, same, "", false, false},
		"edited after adopt":         {"", other, other, "", true, true},
		"from a removed node":        {"", other, other, "", false, false},
		"stopped":                    {same, "", same, "maxPods", false, false},
		"resumed":                    {"", same, other, "maxPods", false, true},
		"stored":                     {same, other, other, "", false, false},
		"edited later":               {other, other, same, "", true, false},
		"reverted halfway":           {same, other, same, "maxPods", true, false},
	} {
		o := afterReset(t, "t", "enabled")
		o.Goal.File.Spec.KubeletConfiguration = map[string]any{"maxPods": 150}
		if o.API.KubeletConfigs = map[string]string{"kubelet-config": c.configMap}; c.stored != "" {
			o.API.Stored.File = []byte("spec: {kubeletConfiguration: " + c.stored + "}")
		}
		is := inspect.KubeletSettings{Files: []edit.File{{Text: c.node}}, Edited: strings.Fields(c.recorded)}
		o.Facts["cp1"] = inspect.Facts{KubeletSettings: is}
		if name == "from a removed node" {
			o.Goal.File.Spec.Adopted.Hosts = []string{"cp1", "w1"}
		}
		if name != "stopped" {
			o.Have.Edit("cp1", func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is(service.AsFound) })
		}
		o.noteKubeletSettings(&o.Have, o.Goal)
		node := o.Have.Hosts["cp1"].KubeletSettings.Due.Has("maxPods")
		configMap := model.Same(o.Have.Addons[goal.KubeletAddon], model.Valid(model.Older))
		if node != c.nodeDue || configMap != c.configMapDue {
			t.Errorf("%s: the node changes: %t; the ConfigMap: %t", name, node, configMap)
		}
	}
}

// kubeletSettingsOf returns what is noted for a running kubelet, given the spec of the stored file.
func kubeletSettingsOf(o *Observation, stored string, is inspect.KubeletSettings, ready bool) model.KubeletSettings {
	o.API.Stored.File, o.Facts["cp1"] = []byte("spec: "+stored), inspect.Facts{KubeletSettings: is}
	o.Have.Edit("cp1", func(h *model.Host) {
		h.Components[model.Kubelet].Running, h.Node.Ready = model.Is(service.AsFound), model.Is(ready)
	})
	o.noteKubeletSettings(&o.Have, o.Goal)
	return o.Have.Hosts["cp1"].KubeletSettings
}

func TestHostSettingsThatAnEarlierReleaseIgnoredAreNoEdit(t *testing.T) {
	for _, c := range []struct {
		stored       string
		changed, due bool
	}{{"3", false, false}, {"2", false, true}, {"3", true, true}} {
		o := afterReset(t, "t", "enabled")
		o.Goal.File.Spec.Hosts[0].Kubelet = &spec.HostKubelet{ExtraArgs: map[string]spec.Values{"v": {"3"}}}
		stored := "{hosts: [{name: cp1, kubelet: {extraArgs: {v: '" + c.stored + "'}}}]}"
		if got := kubeletSettingsOf(o, stored, inspect.KubeletSettings{Changed: c.changed}, true); got.Due.Has("--v") != c.due {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestChangedKubeletMustBeReadyWhileAChangeIsUnfinished(t *testing.T) {
	const before, after = "{maxPods: 110}", "{maxPods: 150}"
	for _, c := range []struct {
		configMap               string
		changed, ready, failing bool
	}{{before, true, false, true}, {before, true, true, false}, {before, false, false, false}, {after, true, false, false}} {
		o := afterReset(t, "t", "enabled")
		o.Goal.File.Spec.KubeletConfiguration = map[string]any{"maxPods": 150}
		o.API.KubeletConfigs = map[string]string{"kubelet-config": c.configMap}
		is := inspect.KubeletSettings{Files: []edit.File{{Text: after}}, Changed: c.changed}
		if got := kubeletSettingsOf(o, "{kubeletConfiguration: "+before+"}", is, c.ready); got.Failing != c.failing {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
