package undo

import (
	"bytes"
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/lists"
)

const (
	// oldUID is the annotation that holds the UID which a recreated object had before.
	oldUID = "quorate.dev/previous-uid"
	// unfinished is the field manager that creates objects. It is replaced with the original managers once the owners are linked.
	unfinished = "quorate-undo"
)

func isUnfinished(o *object) bool {
	return o != nil && slices.ContainsFunc(o.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool { return m.Manager == unfinished })
}

func isMarked(o *object) bool { return o.GetAnnotations()[oldUID] != "" }

// isSame reports whether a live object is an old one, or the copy of it that an undo has created.
func isSame(live, old *object) bool {
	return live.GetUID() == old.GetUID() || live.GetAnnotations()[oldUID] == string(old.GetUID())
}

// isDefaultAccount reports whether an object is the ServiceAccount that Kubernetes creates in every new namespace.
func isDefaultAccount(r Ref) bool { return r.resource == accounts && r.Name == "default" }

// The order of creation. Data comes before workloads and custom resources, or an operator would generate a new password. What
// could reject the other objects comes last.
const (
	tierContainer = iota
	tierOther     // RBAC, ServiceAccounts, NetworkPolicies and the rest
	tierVolume
	tierData
	tierService
	tierNewAddress // after the Services that get their old address, which these could otherwise take
	tierRevision   // before their owners, which would create new ones
	tierWorkload
	tierStateful
	tierCustom
	tierAdmission
	tiers
)

var tierOf = map[string]int{
	"namespaces": tierContainer, "customresourcedefinitions": tierContainer, "persistentvolumes": tierVolume,
	"secrets": tierData, "configmaps": tierData, "persistentvolumeclaims": tierData, "services": tierService, "limitranges": tierService,
	"replicasets": tierRevision, "controllerrevisions": tierRevision, "pods": tierRevision,
	"deployments": tierWorkload, "daemonsets": tierWorkload, "replicationcontrollers": tierWorkload, "jobs": tierWorkload,
	"cronjobs": tierWorkload, "statefulsets": tierStateful,
	"resourcequotas": tierAdmission, "apiservices": tierAdmission,
	"validatingwebhookconfigurations": tierAdmission, "mutatingwebhookconfigurations": tierAdmission,
	"validatingadmissionpolicybindings": tierAdmission, "mutatingadmissionpolicybindings": tierAdmission,
}

func (i *Item) tier() int {
	tier, listed := tierOf[i.ref.Resource]
	switch {
	case i.custom:
		return tierCustom
	case i.newAddress:
		return tierNewAddress
	case !listed:
		return tierOther
	}
	return tier
}

// clean returns an object without what the API server assigns. The status of a custom resource stays, because it is part of the
// object unless the definition has a status subresource.
func clean(old *object, custom bool) *object {
	o := old.DeepCopy()
	drop(o.Object, inMetadata, "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
		"deletionGracePeriodSeconds", "selfLink", "managedFields", "ownerReferences")
	if !custom {
		delete(o.Object, "status")
	}
	o.SetFinalizers(lists.Without(o.GetFinalizers(), []string{metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents,
		"batch.kubernetes.io/job-tracking"}))
	set(o.Object, string(old.GetUID()), "metadata", "annotations", oldUID)
	return o
}

const leftToController = "left to its controller"

// reasonToSkip returns why an object must not be created, or "".
func (p *Plan) reasonToSkip(i *Item) string {
	o, controller := i.old.Object, metav1.GetControllerOf(i.old)
	service := p.byRef[Ref{services, i.Namespace, i.Name}]
	switch phase := text(o, "status", "phase"); {
	case p.isUnrelated(i):
		return "an earlier command began to delete it, and that has not finished"
	case i.ref.resource == jobs && isFinished(o), i.ref.resource == pods && (phase == "Succeeded" || phase == "Failed"):
		return "it had finished, and would run again"
	case ownedByPod(i.old), i.ref.resource == configMaps && i.Name == "kube-root-ca.crt",
		i.ref.resource == endpoints && service != nil && service.old != nil && field(service.old.Object, "spec", "selector") != nil,
		controller != nil && (i.ref.resource == pods || i.ref.Resource == "endpointslices"),
		controller != nil && i.ref.resource == jobs && controller.Kind == "CronJob":
		return leftToController
	case controller != nil && i.tier() == tierRevision && i.ref != p.job.Target && !p.byUID[controller.UID].returns():
		return leftToController // which was recreated by someone else, and has revisions of its own
	}
	return ""
}

// isFinished reports whether a Job had completed or failed, or was about to.
func isFinished(job map[string]any) bool {
	return slices.ContainsFunc(items(job, "status", "conditions"), func(c map[string]any) bool {
		return c["status"] == "True" && slices.Contains([]string{"Complete", "Failed", "SuccessCriteriaMet", "FailureTarget"}, text(c, "type"))
	})
}

// applyRules adapts the objects whose kind needs it.
func (p *Plan) applyRules(context.Context, state) error {
	for _, i := range p.with(Create) {
		if why := p.reasonToSkip(i); why != "" {
			i.decide(Skip, "%s", why)
			continue
		}
		if i.live != nil && isTerminating(i.live) {
			i.note("once its deletion has finished%s", blockers(i.live))
		}
		switch o := i.body.Object; {
		case i.ref.resource == jobs:
			adaptJob(i)
		case i.ref.resource == pods:
			adaptPod(i)
		case i.ref.resource == crds && field(o, "spec", "preserveUnknownFields") == true:
			adaptOldDefinition(i)
		case i.ref.resource == secrets && o["type"] == "kubernetes.io/service-account-token":
			drop(o, []string{"data"}, "token", "ca.crt")
			drop(o, inAnnotations, "kubernetes.io/service-account.uid")
			i.note("gets a new token; copies of the old one no longer work")
		case i.custom && o["status"] != nil && !p.job.WithStatus && p.hasStatusSubresource(i):
			i.note("without its status, unless you pass --with-status")
		}
		for _, f := range i.body.GetFinalizers() {
			if domain, _, _ := strings.Cut(f, "/"); !strings.HasSuffix(domain, "kubernetes.io") && !strings.HasSuffix(domain, "k8s.io") {
				i.note("has the finalizer %s: what its controller removed outside the cluster does not come back, and if that controller "+
					"is gone, the object cannot be deleted", f)
			}
		}
	}
	return nil
}

func (p *Plan) hasStatusSubresource(i *Item) bool {
	if crd := p.byRef[Ref{resource: crds, Name: i.ref.resource.String()}]; crd != nil && crd.old != nil {
		return slices.ContainsFunc(items(crd.old.Object, "spec", "versions"), func(v map[string]any) bool {
			return v["name"] == i.version() && field(v, "subresources", "status") != nil
		})
	}
	is, _ := p.job.Kinds.of(i.ref.resource)
	return is.hasStatus
}

// adaptJob suspends a Job, because the record of its finished pods is lost with its status.
func adaptJob(i *Item) {
	o := i.body.Object
	if field(o, "spec", "manualSelector") != true {
		drop(o, inSpec, "selector")
		for _, labels := range [][]string{{"metadata", "labels"}, {"spec", "template", "metadata", "labels"}} {
			drop(o, labels, "controller-uid", "batch.kubernetes.io/controller-uid")
		}
	}
	if field(o, "spec", "suspend") != true {
		set(o, true, "spec", "suspend")
		i.note("suspended, because it would start from the beginning; to run it, set spec.suspend to false")
	}
}

// adaptOldDefinition moves a setting from apiextensions.k8s.io/v1beta1, which a new definition may not have, into its schemas.
func adaptOldDefinition(i *Item) {
	drop(i.body.Object, inSpec, "preserveUnknownFields")
	for _, version := range items(i.body.Object, "spec", "versions") {
		set(version, map[string]any{"type": "object", "x-kubernetes-preserve-unknown-fields": true}, "schema", "openAPIV3Schema")
	}
	i.note("with a schema that accepts any fields, because a new definition cannot have spec.preserveUnknownFields; apply its current " +
		"manifest afterwards")
}

// adaptPod lets the scheduler place a pod again, unless its author chose the node. A binding has no field manager.
func adaptPod(i *Item) {
	drop(i.body.Object, inSpec, "ephemeralContainers", "priority")
	if !slices.ContainsFunc(i.old.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool {
		return bytes.Contains(fieldsOf(m), []byte(`"f:nodeName"`))
	}) {
		drop(i.body.Object, inSpec, "nodeName")
	}
}

// blockers says what a terminating object is waiting for, after a colon.
func blockers(o *object) string {
	var all []string
	if f := o.GetFinalizers(); len(f) > 0 {
		all = append(all, "it is waiting for the finalizers "+strings.Join(f, ", "))
	}
	for _, c := range items(o.Object, "status", "conditions") {
		if o.GetKind() == "Namespace" && c["status"] == "True" {
			all = append(all, text(c, "message"))
		}
	}
	if len(all) == 0 {
		return ""
	}
	return ": " + strings.Join(all, "; ")
}
