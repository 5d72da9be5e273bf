package observe

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Inventories returns those of all hosts, or nil if the cluster has none.
func (o *Observation) Inventories() map[model.HostID]inventory.Inventory {
	if !o.Have.Origins.Adopted() {
		return nil
	}

	all := map[model.HostID]inventory.Inventory{}
	for id, f := range o.Facts {
		all[id] = f.Inventory
	}
	return all
}

// inUse adds the remaining certificates that the host's services present.
func (h *hostExpiries) inUse() {
	for _, s := range h.facts.Inventory.Services() {
		for _, cred := range s.Credentials {
			cert, err := pki.First(cred.PEM)
			if err != nil || cred.ForBootstrap {
				continue
			}

			path := plain.Line(cred.Path)
			e := Expiry{Kind: ManualExpiry, Name: path, Path: path, Fix: h.renewalAdvice(s, cred),
				What: fmt.Sprintf("the certificate that %s uses (%s)", plain.Line(s.String()), path)}
			if cred.Rotates() {
				e.Kind = KubeletExpiry
			}
			h.leaf(e, cert, 0)
		}
	}
}

func (h *hostExpiries) renewalAdvice(s inventory.Service, cred inventory.Credential) string {
	then := "restart " + plain.Line(s.String())
	if s.Name == inventory.CNI {
		then = "update any Secret from which the plugin's pods get a copy"
	}

	switch {
	case cred.Rotates():
		return "the kubelet should have rotated it by now: find its CSR (`kubectl get csr`) and approve it, or check the kubelet's log; " +
			"if the kubelet no longer uses the file, delete it"
	case cred.Key == "" || h.Goal.Layout.Origins.Kubeadm():
		return "have its issuer renew it, then " + then
	}
	return fmt.Sprintf("add `%s: %s` to spec.adopted.certificates and run `quorate apply`, or have its issuer renew it; then %s",
		plain.Line(cred.Path), plain.Line(cred.Key), then)
}

// otherCAs adds the CAs that components trust at other paths than the cluster's, unless they are current copies of those.
func (h *hostExpiries) otherCAs() {
	own := pki.Certificates(slices.Concat(h.ca(pki.KubernetesCA), h.ca(pki.EtcdCA)))

	for _, f := range h.facts.Inventory.CoreFiles() {
		certs := pki.Certificates(f.Certs)
		if len(certs) == 0 || !pki.IsCA(certs[0]) || f.Kubeconfig != nil {
			continue
		}
		if f.Path == h.Goal.Layout.PKI.SAPub { // only its public key is used
			continue
		}

		last := slices.MaxFunc(certs, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if path := plain.Line(f.Path); !slices.ContainsFunc(own, last.Equal) {
			h.add(Expiry{Kind: CAExpiry, Name: path, Path: path, NotAfter: last.NotAfter, Soon: last.NotAfter.Sub(h.now) < caNotice,
				What: "the CA in " + path, Fix: "replace that file, and restart the components that use it: quorate does not manage it"})
		}
	}
}

// staysExpired names the expired certificates of hand-written units and other services that apply does not renew.
func (o *Observation) staysExpired(now time.Time) []string {
	if !o.Goal.Layout.Origins.Cloned(model.APIServer) {
		return nil
	}

	var all finding.List
	for _, e := range o.Expiries(now) {
		if now.After(e.NotAfter) && (e.Foreign || e.Kind == ManualExpiry && e.renewal == renewManually) {
			all.Add(finding.Finding{Host: string(e.Host), Problem: e.What + " " + e.When(now) + ", and apply does not renew it", Fix: e.Fix})
		}
	}
	return lists.Map(all, finding.Finding.Summary)
}

// inventoryRisks reports the hosts that may use certificates which quorate does not know of.
func (o *Observation) inventoryRisks() (risks []Risk) {
	for _, id := range o.LoggedIn() {
		if o.Facts[id].Inventory.Incomplete {
			risks = append(risks, Risk{Finding: finding.Finding{Level: finding.Warning, Check: "certificates", Host: string(id),
				Problem: "the search for the files that its services use did not finish, so some certificates may not be checked",
				Fix:     "if this persists, look for a mount that hangs"}})
		}
	}
	return risks
}

// keysOnWorkers reports the adopted workers that have a key at the path of the CA's.
func (o *Observation) keysOnWorkers() (risks []Risk) {
	path := o.Goal.Layout.PKI.CA.Key
	for _, id := range o.LoggedIn() {
		if f := o.Facts[id]; !o.Goal.Host(id).Node.ControlPlane && isAdoptedWorker(o.Goal, id, f) && pki.HasKey(f.Files[path]) {
			risks = append(risks, Risk{Finding: finding.Finding{Level: finding.Warning, Check: "worker-keys", Host: string(id),
				Problem: "this worker has the CA key " + path, Fix: "delete it there, if a control plane node has it too"}})
		}
	}
	return risks
}
