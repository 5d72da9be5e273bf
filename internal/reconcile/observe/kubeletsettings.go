package observe

import (
	"maps"
	"slices"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/kubeletconfig"
	"quorate.dev/quorate/internal/util/lists"
)

// noteKubeletSettings records which settings the adopted kubelets and kubeadm's ConfigMap lack. The nodes may have differed from
// spec.kubeletConfiguration ever since adopt wrote it, so a field is compared only once it has been edited.
func (o *Observation) noteKubeletSettings(c *model.Cluster, g *goal.Goal) {
	if !g.Layout.Origins.Adopted() {
		return
	}
	nodes := lists.Where(g.IDs(), func(id model.HostID) bool {
		return g.Hosts[id].Services[model.Kubelet].IsAdopted() && !c.Hosts[id].Components[model.Kubelet].Disk.Is("")
	})
	edited := o.editedKubeletFields(g, nodes)
	g.KubeletFields = slices.Clone(edited)
	for _, id := range nodes {
		g.KubeletFields = lists.Add(g.KubeletFields, o.Facts[id].KubeletSettings.Edited...)
	}
	for _, id := range nodes {
		is, due := o.Facts[id].KubeletSettings, edited
		if h := c.Hosts[id]; h.Up() && h.Runs(model.Kubelet) { // only its process shows its flags and which files it reads
			due = kubeletconfig.For(g.File, string(id), g.KubeletFields).Differences(is.Files, is.Flags)
		}
		if len(due) > 0 || is.Unverified {
			c.Edit(id, func(h *model.Host) {
				h.KubeletSettings = model.KubeletSettings{Due: model.SetOf(due...), Unverified: is.Unverified}
			})
		}
	}
	if o.API.Err != nil || len(o.API.KubeletConfigs) == 0 {
		return
	}
	c.Addons[goal.KubeletAddon] = model.Valid(service.AsFound)
	for _, text := range o.API.KubeletConfigs {
		if len(fieldsLacking(g, g.KubeletFields, []edit.File{{Text: text}}, nil)) > 0 {
			g.Want.Addons = maps.Clone(g.Want.Addons)
			c.Addons[goal.KubeletAddon], g.Want.Addons[goal.KubeletAddon] = model.Valid(model.Older), model.Valid(service.AsFound)
		}
	}
}

// editedKubeletFields returns the fields that differ from the stored cluster file. Until there is one, it returns those that adopt cannot
// have copied from the ConfigMap or from a node.
func (o *Observation) editedKubeletFields(g *goal.Goal, nodes []model.HostID) []string {
	fields := slices.Sorted(maps.Keys(g.File.Spec.KubeletConfiguration))
	if len(fields) == 0 || o.API.Err != nil || model.Same(o.Have.Addons[goal.ClusterAddon], g.Want.Addons[goal.ClusterAddon]) {
		return nil
	}
	var stored struct {
		Spec struct{ KubeletConfiguration map[string]any }
	}
	if len(o.API.Stored.File) > 0 && yaml.Unmarshal(o.API.Stored.File, &stored) == nil {
		return kubeletconfig.For(g.File, "", fields).FieldsNotIn(stored.Spec.KubeletConfiguration)
	}
	if g.Recovery != nil || lacksAdoptedNode(g, nodes) { // any field may have come from a node that is gone
		return nil
	}
	for _, text := range o.API.KubeletConfigs {
		fields = fieldsLacking(g, fields, []edit.File{{Text: text}}, nil)
	}
	for _, id := range nodes {
		is := o.Facts[id].KubeletSettings
		fields = fieldsLacking(g, fields, is.Files, is.Flags)
	}
	return fields
}

// lacksAdoptedNode reports whether an adopted host was removed from the file, or is a node that no longer has its adopted kubelet.
func lacksAdoptedNode(g *goal.Goal, nodes []model.HostID) bool {
	return len(g.File.FoundAndGone()) > 0 || slices.ContainsFunc(lists.Without(g.IDs(), nodes), func(id model.HostID) bool {
		return g.File.IsFound(string(id)) && g.Want.Hosts[id].Roles.Node()
	})
}

// fieldsLacking returns those of some fields of spec.kubeletConfiguration that a kubelet with these files and flags does not have.
func fieldsLacking(g *goal.Goal, fields []string, files []edit.File, flags edit.Flags) []string {
	return kubeletconfig.Settings{Fields: kubeletconfig.For(g.File, "", fields).Fields}.Differences(files, flags)
}
