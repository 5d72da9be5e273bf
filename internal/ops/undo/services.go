package undo

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/util/lists"
)

// address is a cluster IP or a node port of a Service.
type address struct {
	name    string // as shown
	field   string // as in the API server's errors
	release func() // lets the API server choose another
}

func addressesOf(service map[string]any) (all []address) {
	ips, _ := field(service, "spec", "clusterIPs").([]any)
	if ip := text(service, "spec", "clusterIP"); len(ips) == 0 && ip != "" { // the server has no dual-stack support
		ips = []any{ip}
	}
	for _, ip := range ips {
		if ip != "None" {
			all = append(all, address{fmt.Sprint("cluster IP ", ip), "spec.clusterIP", func() { drop(service, inSpec, "clusterIP", "clusterIPs") }})
		}
	}
	for n, port := range items(service, "spec", "ports") {
		if port["nodePort"] != nil {
			all = append(all, address{fmt.Sprint("node port ", port["nodePort"]), fmt.Sprintf("spec.ports[%d].nodePort", n),
				func() { delete(port, "nodePort") }})
		}
	}
	if port := field(service, "spec", "healthCheckNodePort"); port != nil {
		all = append(all, address{fmt.Sprint("node port ", port), "spec.healthCheckNodePort",
			func() { drop(service, inSpec, "healthCheckNodePort") }})
	}
	return all
}

// planServices gives Services their old addresses, except those that another Service has taken.
func (p *Plan) planServices(ctx context.Context, _ state) error {
	missing := lists.Where(p.with(Create), func(i *Item) bool { return i.ref.resource == services })
	if len(missing) == 0 {
		return nil
	}
	live, err := p.job.Live.Object(ctx, "/api/v1/services")
	if err != nil {
		return err
	}
	holders := map[string]string{}
	for _, s := range items(live.Object, "items") {
		r := Ref{services, text(s, "metadata", "namespace"), text(s, "metadata", "name")}
		if planned := p.byRef[r]; planned == nil || !planned.going {
			for _, a := range addressesOf(s) {
				holders[a.name] = r.Namespace + "/" + r.Name
			}
		}
	}
	for _, i := range missing {
		for _, a := range addressesOf(i.body.Object) {
			if holder, taken := holders[a.name]; taken {
				a.release()
				i.newAddress = true
				i.note("its %s is TAKEN by Service %s, so it gets a new one", a.name, holder)
			}
		}
		if kept := addressNames(i.body); kept != "" {
			i.note("with its %s", kept)
		}
		if text(i.body.Object, "spec", "type") == "LoadBalancer" {
			i.note("its load balancer is provisioned again, and may get another external address")
		}
	}
	return nil
}

func addressNames(service *object) string {
	return strings.Join(slices.Compact(lists.Map(addressesOf(service.Object), func(a address) string { return a.name })), ", ")
}

// releaseRefused gives up the addresses that the API server refused, and reports whether there were any.
func (r *run) releaseRefused(i *Item, err error) (released bool) {
	status := statusOf(err)
	if i.ref.resource != services || !apierrors.IsInvalid(err) || status.ErrStatus.Details == nil {
		return false
	}
	for _, cause := range status.ErrStatus.Details.Causes {
		for _, a := range addressesOf(i.body.Object) {
			if strings.HasPrefix(cause.Field, a.field) {
				a.release()
				released = true
				i.note("its %s was refused, so it gets a new one: %s", a.name, cause.Message)
				r.Say("%s: %s", i, i.Notes[len(i.Notes)-1])
			}
		}
	}
	return released
}
