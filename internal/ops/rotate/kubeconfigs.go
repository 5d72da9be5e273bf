package rotate

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// recently is how long a client certificate counts as in use after its last request.
const recently = 24 * time.Hour

// kubeconfigNotes names the credentials that stop working when a Kubernetes CA is dropped, and says what cannot be seen. Unless the
// operator has accepted that, it refuses if there are any.
func kubeconfigNotes(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation, r CARequest) ([]string, error) {
	ca := ob.Shared.CA.Trusted()
	if r.Rollback {
		return []string{"kubeconfigs that were issued while the new CA was in use stop working; issue them again with quorate kubeconfig"}, nil
	}
	switched := ob.Have.Generations[model.KubernetesCA].Phase() == model.UseNew
	users, unread := auditedUsers(ctx, hosts, ob, switched)
	old := append(onHosts(ob, ca[model.Ordinal(switched)]), users...)
	unseen := "quorate cannot see kubeconfigs on other machines. It knows of them only from the API servers' audit logs, and only if they " +
		"were used in the last 24 hours"
	if switched {
		unseen += " and also before the switch"
	}
	notes := []string{strings.Join(append([]string{unseen}, unread...), "; ")}
	switch list := "\n  " + strings.Join(old, "\n  "); {
	case len(old) == 0:
		return notes, nil
	case r.Now:
		return append([]string{"these have a client certificate from the old CA, and stop working:" + list}, notes...), nil
	default:
		return nil, RefusedError("these have a client certificate from the old CA (--now drops it anyway):" + list +
			"\nissue new ones with quorate kubeconfig; for super-admin.conf, run kubeadm certs renew super-admin.conf on its host\n" + notes[0])
	}
}

// onHosts returns the users' kubeconfigs on the hosts that have a certificate from a CA.
func onHosts(ob *observe.Observation, ca []byte) (found []string) {
	for _, id := range ob.LoggedIn() {
		personal := ob.Facts[id].Personal
		for _, at := range slices.Sorted(maps.Keys(personal)) {
			if ob.Have.Hosts[id].KubeVIP.Updated && at == ob.Facts[id].KubeVIP.Kubeconfig {
				continue // it is reissued
			}
			if slices.ContainsFunc(pki.Signer{Cert: personal[at]}.Trusted(), func(cert []byte) bool {
				is, err := pki.Inspect(cert, ca)
				return err == nil && is.IssuedByUs && time.Now().Before(is.NotAfter)
			}) {
				found = append(found, fmt.Sprintf("%s on %s", at, id))
			}
		}
	}
	return found
}

//go:embed audit.sh
var auditScript string

// certUse is what the audit logs say about one client certificate.
type certUse struct {
	first, last   time.Time
	address, user string
}

// auditedUsers returns the clients that the audit logs show with a certificate of the old CA, and which logs could not be read.
func auditedUsers(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation, switched bool) (users, unread []string) {
	ctx, cancel := limits.With(ctx, limits.LongSearch)
	defer cancel()
	ids := lists.Where(ob.LoggedIn(), func(id model.HostID) bool { return ob.Goal.Host(id).Node.ControlPlane })
	replies, errs := make([]host.Reply, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) {
		replies[i], errs[i] = host.Query(ctx, hosts[id], host.Script{What: "read the audit log", Text: auditScript,
			Args: []string{ob.Goal.Layout.PKI.CA.Key, auditLog(ob, id)}})
	})
	uses, since := map[string]certUse{}, time.Now()
	for i, id := range ids {
		if errs[i] != nil {
			unread = append(unread, fmt.Sprintf("the audit log on %s could not be read (%s)", id, host.Reason(errs[i], string(id))))
			continue
		}
		if strings.TrimSpace(replies[i].Text("log")) == "" {
			unread = append(unread, fmt.Sprintf("%s has no audit log at %s", id, auditLog(ob, id)))
		}
		if at, err := time.Parse(time.RFC3339, strings.TrimSpace(replies[i].Text("switched"))); err == nil && switched && at.Before(since) {
			since = at
		}
		addUses(uses, replies[i].Text("users"))
	}
	units := unitUsers(ob)
	maps.DeleteFunc(uses, func(_ string, u certUse) bool { return slices.Contains(units, u.user) })
	return oldUsers(uses, since, switched, time.Now()), unread
}

// unitUsers returns the users in the certificates of adopted units, which a rotation replaces.
func unitUsers(ob *observe.Observation) (users []string) {
	for _, id := range ob.LoggedIn() {
		for _, want := range ob.Goal.Host(id).Certs {
			if c, err := pki.First(ob.Facts[id].Files[want.Path]); err == nil && want.OnlyEnd {
				users = lists.Add(users, c.Subject.CommonName)
			}
		}
	}
	return users
}

// auditLog returns the path of a host's audit log.
func auditLog(ob *observe.Observation, id model.HostID) string {
	const flag = "audit-log-path"
	if at := flagsOf(ob.Facts[id], model.APIServer).One(flag); at != "" {
		return at
	}
	if set := ob.Goal.File.Spec.Components[model.APIServer.String()].ExtraArgs[flag]; len(set) > 0 {
		return set[0]
	}
	return ob.Goal.Layout.APIServer.AuditLog
}

// addUses merges the lines of auditScript into uses, by fingerprint.
func addUses(uses map[string]certUse, lines string) {
	for line := range strings.Lines(lines) {
		w := strings.SplitN(strings.TrimSpace(line), " ", 5)
		if len(w) < 5 {
			continue
		}
		first, errFirst := time.Parse(time.RFC3339, w[1])
		last, errLast := time.Parse(time.RFC3339, w[2])
		if errFirst != nil || errLast != nil {
			continue
		}
		u, seen := uses[w[0]]
		if !seen || first.Before(u.first) {
			u.first = first
		}
		if last.After(u.last) {
			u.last, u.address, u.user = last, w[3], w[4]
		}
		uses[w[0]] = u
	}
}

// reissued reports whether a user is a component whose certificate a rotation replaces, or quorate itself.
func reissued(user string) bool {
	return strings.HasPrefix(user, "system:node:") || slices.Contains([]string{"system:kube-controller-manager", "system:kube-scheduler",
		"system:kube-proxy", pki.KubeletClientUser, "quorate", "quorate-keep", "quorate-probe"}, user)
}

// oldUsers describes the certificates that are from the old CA and in use. A log does not name the issuer, but a certificate that was used
// before the switch cannot be from the new CA.
func oldUsers(uses map[string]certUse, switchedAt time.Time, switched bool, now time.Time) (users []string) {
	for _, u := range uses {
		if !reissued(u.user) && now.Sub(u.last) < recently && (!switched || u.first.Before(switchedAt) && u.last.After(switchedAt)) {
			at := u.last.UTC().Format(time.RFC3339)
			users = append(users, plain.Line(fmt.Sprintf("the user %s, last seen from %s at %s", u.user, u.address, at)))
		}
	}
	return lists.Set(users)
}
