package observe

import (
	"crypto/x509"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

const (
	day = 24 * time.Hour
	// How long before it expires a CA, or another certificate, is reported.
	caNotice, leafNotice = 180 * day, 90 * day

	extendCA = "run `quorate rotate ca --extend`, which keeps its key (docs/certificates.md#extend-a-ca)"
)

// Expiry is when one certificate on one host expires.
type Expiry struct {
	Host     model.HostID
	Kind     ExpiryKind
	Name     string // a short name, unique on the host
	Path     string
	NotAfter time.Time
	What     string // the certificate, as the subject of a sentence
	Fix      string // how to renew it
	Soon     bool   // it needs attention, or has expired
	Foreign  bool   // apply checks it, but cannot renew it, because none of the cluster's CAs has signed it

	renewal renewal
}

// renewal is what the fix of an expiry does.
type renewal uint8

const (
	renewManually renewal = iota
	renewByApply
	renewByExtending
)

// ExpiryKind is what a certificate is for. Its values are part of the JSON output, and must not change.
type ExpiryKind string

// The kinds.
const (
	CAExpiry      ExpiryKind = "ca"      // a CA, or a copy of one in a kubeconfig
	ManagedExpiry ExpiryKind = "managed" // apply checks it
	KubeletExpiry ExpiryKind = "kubelet" // the kubelet rotates it
	ManualExpiry  ExpiryKind = "manual"  // a component needs it, and nothing renews it
	UserExpiry    ExpiryKind = "user"    // in a user's kubeconfig; no component needs it
)

// Expiries lists the certificates on all reachable hosts that the cluster or its administrators depend on.
func (o *Observation) Expiries(now time.Time) (all []Expiry) {
	for _, id := range o.LoggedIn() {
		all = append(all, o.ExpiriesOn(id, now)...)
	}
	return all
}

// ExpiriesOn lists those of one host, starting with the CAs.
func (o *Observation) ExpiriesOn(id model.HostID, now time.Time) []Expiry {
	h := hostExpiries{Observation: o, id: id, facts: o.Facts[id], now: now}
	h.cas()
	h.managed()
	h.kubelet()
	h.manual()
	h.inUse()
	h.otherCAs()
	h.users()
	return h.found
}

type hostExpiries struct {
	*Observation
	id    model.HostID
	facts inspect.Facts
	now   time.Time
	found []Expiry
}

// add ignores a file that was already listed: an adopted cluster may use one CA for everything.
func (h *hostExpiries) add(e Expiry) {
	e.Host = h.id
	if !slices.ContainsFunc(h.found, func(old Expiry) bool { return old.Path == e.Path && (old.Kind == CAExpiry) == (e.Kind == CAExpiry) }) {
		h.found = append(h.found, e)
	}
}

func (h *hostExpiries) ca(of pki.CA) []byte { return h.Issuer(of, h.facts) }

func (h *hostExpiries) cas() {
	add := func(name, at, what, fix string, how renewal, end time.Time) {
		h.add(Expiry{Kind: CAExpiry, Name: name, Path: at, NotAfter: end, What: what, Fix: fix, Soon: end.Sub(h.now) < caNotice,
			renewal: how})
	}
	for _, ca := range pki.CAs {
		at := ca.Path(h.Goal.LayoutOn(h.id).PKI)
		if end, err := pki.CAExpiry(h.facts.Files[at]); err == nil {
			fix := extendCA
			how := renewByExtending
			if latest, err := pki.CAExpiry(h.ca(ca)); err == nil && latest.After(end) && h.Have.LacksCAs(h.Have.At(h.id)) {
				fix = "run `quorate apply`: a control plane node has a newer certificate"
				how = renewByApply
			}
			add(ca.Name(), at, fmt.Sprintf("the %s CA (%s)", ca, at), fix, how, end)
		}
	}
	ca, file := h.ca(pki.KubernetesCA), h.Goal.Layout.PKI.CA.Cert
	current := pki.CopyExpiry(ca, ca)
	for _, at := range slices.Sorted(maps.Keys(h.facts.Trusted)) {
		if end := pki.CopyExpiry(h.facts.Trusted[at], ca); !end.IsZero() && end.Before(current) {
			fix := "replace its certificate-authority-data with the output of `base64 -w0 " + file + "`, and restart whatever uses it"
			how := renewManually
			if h.Have.LacksCAs(h.Have.At(h.id)) {
				fix = "run `quorate apply`"
				how = renewByApply
			}
			add("ca in "+path.Base(at), at, "the outdated copy of the CA in "+at, fix, how, end)
		}
	}
}

// leaf adds a certificate. It is reported in the last quarter of its lifetime, which the maintenance timer never lets it reach.
// One that expires with its CA is reported through the CA.
func (h *hostExpiries) leaf(e Expiry, c *x509.Certificate, lifetime time.Duration) {
	e.NotAfter = c.NotAfter
	e.Soon = c.NotAfter.Sub(h.now) < min(leafNotice, max(lifetime, c.NotAfter.Sub(c.NotBefore))/4)
	if e.Kind == KubeletExpiry {
		e.Soon = pki.Overdue(c, h.now)
	} else if e.Soon { // only then, because checking signatures takes most of the time in a large cluster
		is, err := pki.Inspect(pki.PEM(c), h.ca(pki.AnyCA))
		e.Soon = err != nil || !is.IssuedByUs || c.NotAfter.Before(is.CANotAfter)
	}
	h.add(e)
}

// lifetime returns the configured lifetime of the cluster's certificates.
func (h *hostExpiries) lifetime() time.Duration {
	return time.Duration(h.Goal.File.Spec.PKI.CertificateDays) * day
}

func (h *hostExpiries) managed() {
	for _, want := range h.Goal.Host(h.id).Certs {
		text := h.facts.Files[want.Path]
		c, err := pki.First(text)
		if err != nil {
			continue
		}
		e := Expiry{Kind: ManagedExpiry, Name: want.Name, Path: want.Path, What: "the certificate " + want.Name}
		switch is, err := pki.Inspect(text, h.ca(want.Issuer)); {
		case err != nil:
			e.Fix = "run `quorate apply`"
			e.renewal = renewByApply
		case want.OnlyEnd && !is.IssuedByUs && !h.hasReplacedCA(text):
			e.Foreign = true
			e.Fix = "have its issuer renew it: it was not signed by one of the cluster's CAs, so quorate cannot"
		case h.Have.MissingKeys.CA && want.Issuer != pki.EtcdCA:
			e.Fix = "have your CA renew it, or let quorate apply do so: " + h.Have.MissingKeys.Why.Error()
		case !is.Due(h.now) && !h.hasReplacedCA(text):
			e.Fix = "run quorate apply on or after " + is.DueAt().Add(day).UTC().Format(time.DateOnly) + ", when it is due for renewal"
		default:
			e.Fix = "run `quorate apply`"
			e.renewal = renewByApply
		}
		h.leaf(e, c, h.lifetime())
	}
}

// hasReplacedCA reports whether a certificate is from a CA that a rotation has replaced, as on a host that missed it.
func (h *hostExpiries) hasReplacedCA(cert []byte) bool {
	return h.Shared != nil && h.Shared.Replaced(cert)
}

func (h *hostExpiries) kubelet() {
	const approve = "find its CSR (`kubectl get csr`) and approve it; if there is none, "
	at := h.facts.Inventory.Kubelet(h.Goal.Layout.Kubelet)
	if c := h.facts.KubeletCert; c != nil {
		e := Expiry{Kind: KubeletExpiry, Name: "kubelet-client", Path: at.ClientPEM, What: "the kubelet's client certificate",
			Fix: "the kubelet should have rotated it by now: " + approve + "enable rotateCertificates"}
		if h.now.After(c.NotAfter) {
			e.Fix = "run `quorate apply`: the kubelet cannot request a new one without it"
			e.renewal = renewByApply
		}
		h.leaf(e, c, 0)
	}
	if c, err := pki.First(h.facts.KubeletServing); err == nil {
		h.leaf(Expiry{Kind: KubeletExpiry, Name: "kubelet-server-current", Path: at.ServerPEM(), What: "the kubelet's serving certificate",
			Fix: approve + "and serverTLSBootstrap is off, delete the unused file " + at.ServerPEM()}, c, 0)
	}
}

func (h *hostExpiries) manual() {
	at := h.Goal.LayoutOn(h.id)
	if c, err := pki.First(h.facts.KubeletEmbedded); err == nil {
		e := Expiry{Kind: ManualExpiry, Name: path.Base(at.Kubelet.Kubeconfig), Path: at.Kubelet.Kubeconfig,
			What: "the client certificate in " + at.Kubelet.Kubeconfig,
			Fix: "in that file, replace client-certificate-data and client-key-data with client-certificate and client-key, both set to " +
				at.Kubelet.ClientPEM + " (which exists if rotateCertificates is on), and restart the kubelet"}
		if h.Goal.Host(h.id).DropsEmbeddedCert(h.facts.KubeletEmbedded, h.now) {
			e.Fix = "run `quorate apply`, which points that file to " + at.Kubelet.ClientPEM
			e.renewal = renewByApply
		}
		h.leaf(e, c, h.lifetime())
	}
	if c, err := pki.First(h.facts.KubeVIP.Client); err == nil {
		e := Expiry{Kind: ManualExpiry, Name: "kube-vip", Path: at.Kubelet.Manifests, What: "the client certificate that kube-vip uses",
			Fix: "renew the kubeconfig that its manifest mounts (quorate apply for admin.conf, kubeadm certs renew for super-admin.conf), " +
				"then restart kube-vip, one node at a time"}
		if h.Have.Hosts[h.id].KubeVIP.Stale {
			e.Fix = "run `quorate apply`, which restarts kube-vip with its host's current kubeconfig"
			e.renewal = renewByApply
		}
		h.leaf(e, c, h.lifetime())
	}
	client := at.PKI.EtcdClient.Cert // already listed, unless etcd is unmanaged
	if c, err := pki.First(h.facts.Files[client]); err == nil {
		h.leaf(Expiry{Kind: ManualExpiry, Name: "etcd-client", Path: client,
			What: "the API server's client certificate for etcd (" + client + ")",
			Fix:  "have etcd's CA renew it, and replace it on every control plane node: quorate does not have that CA's key"}, c, h.lifetime())
	}
}

// users adds the kubeconfigs of users on the host. Certificates for other clusters in them are ignored.
func (h *hostExpiries) users() {
	for _, at := range slices.Sorted(maps.Keys(h.facts.Personal)) {
		if c := lastSigned(h.facts.Personal[at], h.ca(pki.KubernetesCA)); c != nil {
			h.leaf(Expiry{Kind: UserExpiry, Name: at, Path: at, What: "the client certificate in " + at, Fix: h.renewKubeconfig(at)}, c, 0)
		}
	}
}
