package doctor

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
)

// fullCIDRs returns the Service CIDRs of each IP family that has no address left. It counts the addresses in use, because a dry run
// allocates nothing. configured is used on clusters without the ServiceCIDR API.
func fullCIDRs(ctx context.Context, get kubeapi.Getter, configured string) (full []string, err error) {
	objects, err := kubeapi.List(ctx, get, "/apis/networking.k8s.io/v1/servicecidrs", nil,
		func(c networking.ServiceCIDR) bool { return c.DeletionTimestamp == nil })
	if err == nil {
		configured = strings.Join(lists.Map(objects, func(c networking.ServiceCIDR) string { return strings.Join(c.Spec.CIDRs, ",") }), ",")
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	services, err := kubeapi.List[corev1.Service](ctx, get, "/api/v1/services", nil, nil)
	if err != nil {
		return nil, err
	}
	used := map[string]bool{}
	for _, s := range services {
		for _, ip := range kubeapi.ClusterIPs(s) {
			used[ip] = true
		}
	}
	for _, v4 := range []bool{true, false} {
		family := lists.Where(spec.Ranges(configured), func(p netip.Prefix) bool { return p.Addr().Is4() == v4 })
		if !slices.ContainsFunc(family, func(p netip.Prefix) bool { return hasFreeAddress(p, used) }) {
			full = append(full, lists.Map(family, netip.Prefix.String)...)
		}
	}
	return full, nil
}

// hasFreeAddress reports whether p has an unused address. Like the API server, it excludes the network and IPv4 broadcast addresses.
func hasFreeAddress(p netip.Prefix, used map[string]bool) bool {
	a := p.Masked().Addr().Next()
	for used[a.String()] {
		a = a.Next()
	}
	return p.Contains(a) && (a.Is6() || p.Contains(a.Next()))
}

func (s *Seen) fullServiceCIDRs(found say) {
	if len(s.fullCIDRs) > 0 {
		found("", "delete Services that are not needed, or add a range with a ServiceCIDR object (Kubernetes 1.33 and later)",
			"no address is left for new Services in %s", strings.Join(s.fullCIDRs, ", "))
	}
}
