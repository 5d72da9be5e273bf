package leads

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/util/lists"
)

// Objects are the cluster's system objects.
type Objects struct {
	All []Object
	At  time.Time
	// Complaints describe what fails. They may name an object.
	Complaints []string
}

// Object is what a search needs of an object of any kind.
type Object struct {
	Kind     string
	Metadata struct {
		Namespace, Name   string
		Annotations       map[string]string
		CreationTimestamp time.Time
		ManagedFields     []objectWrite
	}
	RoleRef  struct{ Kind, Name string }
	Subjects []struct{}
}

// objectWrite is the last write of one field manager.
type objectWrite struct {
	Manager, Subresource string
	Time                 time.Time
}

var (
	// ownManagers write objects in the ordinary course of things.
	ownManagers = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "clusterrole-aggregation-controller"}
	// restricting are the kinds that can do harm by being created.
	restricting = []string{"ResourceQuota", "LimitRange", "NetworkPolicy", "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}
)

func (o Object) String() string {
	return "the " + o.Kind + " " + path.Join(o.Metadata.Namespace, o.Metadata.Name)
}

// lastEdit returns the newest write that was neither an installation nor a component's own.
func (o Object) lastEdit() (last objectWrite, ok bool) {
	_, isLock := o.Metadata.Annotations["control-plane.alpha.kubernetes.io/leader"]
	if isLock || strings.HasPrefix(o.Metadata.Name, "quorate-") {
		return last, false
	}

	for _, w := range o.Metadata.ManagedFields {
		isInstallation := w.Time.Sub(o.Metadata.CreationTimestamp) <= installTime && !slices.Contains(restricting, o.Kind)
		isRoutine := w.Subresource == "status" || slices.Contains(ownManagers, w.Manager)
		if !isInstallation && !isRoutine && w.Time.After(last.Time) {
			last = w
		}
	}
	return last, !last.Time.IsZero()
}

func (o Objects) leads(hosts []Host) []Lead {
	found := slices.Concat(o.missingRoles(), o.emptyBindings(), o.recentEdits(lastSeenWorking(hosts)))

	// A component that exits at once has hardly read an object.
	hostsWork := !slices.ContainsFunc(hosts, func(h Host) bool {
		return slices.ContainsFunc(h.Services, func(v hoststate.Service) bool { return v.Down })
	})
	complaints := slices.Clone(o.Complaints)
	if logs := Logs(hosts, o.Complaints...); len(logs) > 0 {
		complaints = append(complaints, logs[0].Service+": "+logs[0].Message)
	}

	return lists.Map(found, func(l objectLead) Lead {
		name := l.name[strings.LastIndex(l.name, ":")+1:] // system:coredns belongs to coredns
		word := regexp.MustCompile(`(^|[/:"]|pod )` + regexp.QuoteMeta(name) + `\b`)
		if hostsWork {
			l.weight += bonusSuspect
		}
		if slices.ContainsFunc(complaints, word.MatchString) {
			l.weight += bonusMentioned
		}
		return l.Lead
	})
}

// lastSeenWorking returns the time of the newest record.
func lastSeenWorking(hosts []Host) (at time.Time) {
	for _, h := range hosts {
		if h.LastWorking != nil && h.LastWorking.At.After(at) {
			at = h.LastWorking.At
		}
	}
	return at
}

type objectLead struct {
	Lead
	name string
}

func leadOn(o Object, weight int, at time.Time, fact string) objectLead {
	return objectLead{Lead{Subject: o.String(), Facts: []string{fact}, Difference: []string{}, weight: weight, at: at}, o.Metadata.Name}
}

// missingRoles returns the roles that bindings refer to in vain. Users leave such bindings behind too, so few count as damage.
func (o Objects) missingRoles() (found []objectLead) {
	for _, binding := range o.All {
		ref := binding.RoleRef
		roles := lists.Where(o.All, func(role Object) bool { return role.Kind == ref.Kind })
		if len(roles) == 0 || slices.ContainsFunc(roles, func(role Object) bool { return role.Metadata.Name == ref.Name }) {
			continue
		}

		weight := weightCircumstance
		if isSystemRole(ref.Name) {
			weight = weightDamage
		}
		role := Object{Kind: ref.Kind}
		role.Metadata.Name = ref.Name
		if ref.Kind == "Role" {
			role.Metadata.Namespace = binding.Metadata.Namespace
		}
		if !slices.ContainsFunc(found, func(l objectLead) bool { return l.Subject == role.String() }) {
			found = append(found, leadOn(role, weight, time.Time{}, "does not exist, but "+binding.String()+" refers to it"))
		}
	}
	return found
}

func isSystemRole(name string) bool {
	return strings.HasPrefix(name, "system:") || strings.HasPrefix(name, "kubeadm:")
}

// emptyBindings returns the bindings of system roles that have no subjects. Removing a field leaves no trace in managedFields.
func (o Objects) emptyBindings() (found []objectLead) {
	for _, binding := range o.All {
		isEmptyByDefault := binding.Metadata.Name == "system:node" // the only one that the API server creates without subjects
		if isSystemRole(binding.RoleRef.Name) && len(binding.Subjects) == 0 && !isEmptyByDefault {
			found = append(found, leadOn(binding, weightDamage, time.Time{}, "has no subjects, so it grants its role to nobody"))
		}
	}
	return found
}

// recentEdits gives less weight to quorate's own, and to those from before the cluster last worked.
func (o Objects) recentEdits(worked time.Time) (found []objectLead) {
	for _, object := range o.All {
		if edit, ok := object.lastEdit(); ok && o.At.Sub(edit.Time) < recentWindow {
			fact := fmt.Sprintf("was written by %s %s", edit.Manager, ago(edit.Time, o.At))
			weight := weightRecent
			if edit.Time.Before(worked) || strings.HasPrefix(edit.Manager, "quorate") {
				weight = 0
			}
			found = append(found, leadOn(object, weight, edit.Time, fact))
		}
	}

	slices.SortStableFunc(found, func(a, b objectLead) int { return b.at.Compare(a.at) })
	if len(found) > 0 {
		found[0].weight += bonusPerFact
	}
	return found
}
