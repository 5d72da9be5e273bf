package observe

import (
	"maps"
	"reflect"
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
	was, now := o.kubeletFlagsInFiles(g)
	unfinished := o.noteKubeletConfigMaps(c, g) || now.all() != nil && !reflect.DeepEqual(was.all(), now.all())
	due := map[model.HostID][]string{}
	for _, id := range nodes {
		due[id] = o.kubeletSettingsDue(c, g, id, edited, !reflect.DeepEqual(was.of(id), now.of(id)))
		unfinished = unfinished || len(due[id]) > 0
	}
	works := func(id model.HostID) bool {
		h := c.Hosts[id]
		return h.Runs(model.Kubelet) && !o.Facts[id].CrashLooping(model.Kubelet) && !h.Node.Ready.Is(false)
	}
	repairing := o.API.Err != nil || g.Recovery != nil || o.Recovering() // nothing may block that
	tried := slices.ContainsFunc(nodes, func(id model.HostID) bool {
		is := o.Facts[id].KubeletSettings
		return is.Changed && !is.Unverified && len(due[id]) == 0 && works(id) &&
			len(kubeletconfig.OfHost(g.File, string(id))) == 0 // its own settings may override the new ones
	})
	for _, id := range nodes {
		is := o.Facts[id].KubeletSettings
		failing := unfinished && is.Changed && !works(id) && !repairing
		if len(due[id]) > 0 || is.Unverified || failing {
			shared := len(lists.Without(due[id], kubeletconfig.OfHost(g.File, string(id)))) == len(due[id])
			c.Edit(id, func(h *model.Host) {
				h.KubeletSettings = model.KubeletSettings{Due: model.SetOf(due[id]...), Unverified: is.Unverified, Tried: tried && shared,
					Failing: failing, Harm: o.kubeletHarm(g, id), Repairing: repairing}
			})
		}
	}
}

// kubeletHarm returns the reason why a running kubelet must not get the settings in the file, if any.
func (o *Observation) kubeletHarm(g *goal.Goal, id model.HostID) model.Problem {
	current := o.Facts[id].KubeletSettings
	if len(current.Flags) == 0 {
		return model.Problem{}
	}
	if err := kubeletconfig.For(g.File, string(id), g.KubeletFields).Harm(current.Files, current.Flags); err != nil {
		return model.ProblemOf(err)
	}
	return model.Problem{}
}

// kubeletSettingsNote says what new settings for running kubelets can cost.
func (o *Observation) kubeletSettingsNote() []string {
	const cost = "a kubelet that restarts with new settings stops the pods that no longer fit them, regardless of PodDisruptionBudgets; "
	for _, h := range o.Have.Hosts {
		if !h.KubeletSettings.Due.IsEmpty() {
			return []string{cost + "the first adopted node on which that happens gets its old settings back, and apply stops; " +
				"evictions do not count on a node that was already under pressure"}
		}
	}

	if len(o.API.Stored.File) == 0 {
		return nil
	}
	was, now := o.kubeletFlagsInFiles(o.Goal)
	if len(o.editedKubeletFields(o.Goal, nil)) > 0 || !reflect.DeepEqual(was.all(), now.all()) {
		return []string{cost + "quorate does not check for that on the nodes that it has set up"}
	}
	return nil
}

// kubeletSettingsDue returns the fields and flags that a kubelet lacks. Earlier releases accepted hosts[].kubelet for an adopted node and
// ignored it, so that alone changes a kubelet for the first time only if it was edited.
func (o *Observation) kubeletSettingsDue(c *model.Cluster, g *goal.Goal, id model.HostID, edited []string, ownEdited bool) []string {
	is, own := o.Facts[id].KubeletSettings, kubeletconfig.OfHost(g.File, string(id))
	if h := c.Hosts[id]; !h.Up() || !h.Runs(model.Kubelet) { // only its process shows its flags and which files it reads
		if ownEdited {
			return slices.Concat(edited, own)
		}
		return edited
	}
	due := kubeletconfig.For(g.File, string(id), g.KubeletFields).Differences(is.Files, is.Flags)
	if !ownEdited && !is.Changed && len(lists.Without(due, own)) == 0 {
		return nil
	}
	return due
}

// noteKubeletConfigMaps records and reports whether kubeadm's ConfigMaps lack an edited field.
func (o *Observation) noteKubeletConfigMaps(c *model.Cluster, g *goal.Goal) (lacks bool) {
	if o.API.Err != nil || len(o.API.KubeletConfigs) == 0 {
		return false
	}
	c.Addons[goal.KubeletAddon] = model.Valid(service.AsFound)
	for _, text := range o.API.KubeletConfigs {
		if len(fieldsLacking(g, g.KubeletFields, []edit.File{{Text: text}}, nil)) > 0 {
			g.Want.Addons = maps.Clone(g.Want.Addons)
			c.Addons[goal.KubeletAddon], g.Want.Addons[goal.KubeletAddon] = model.Valid(model.Older), model.Valid(service.AsFound)
			return true
		}
	}
	return false
}

// kubeletFlags are components.kubelet and hosts[].kubelet of a cluster file, which may be from another release.
type kubeletFlags struct {
	Spec struct {
		Components struct{ Kubelet any }
		Hosts      []struct {
			Name    model.HostID
			Kubelet any
		}
	}
}

func (f kubeletFlags) all() any { return f.Spec.Components.Kubelet }

func (f kubeletFlags) of(id model.HostID) any {
	for _, h := range f.Spec.Hosts {
		if h.Name == id {
			return h.Kubelet
		}
	}
	return nil
}

// kubeletFlagsInFiles returns those of the stored file and of the operator's. Both are empty if nothing is known to have been edited.
func (o *Observation) kubeletFlagsInFiles(g *goal.Goal) (was, now kubeletFlags) {
	if !kubeletconfig.InFile(g.File) || o.API.Err != nil || model.Same(o.Have.Addons[goal.ClusterAddon], g.Want.Addons[goal.ClusterAddon]) ||
		yaml.Unmarshal(o.API.Stored.File, &was) != nil || yaml.Unmarshal(g.Applied(), &now) != nil {
		return kubeletFlags{}, kubeletFlags{}
	}
	return was, now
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
