package observe

import (
	"path"
	"slices"
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// restartsForCerts marks the components that are running with an outdated certificate.
func restartsForCerts(h *model.Host, want *goal.Host, keys Keyring, f inspect.Facts, now time.Time) {
	for v := range model.NumComponents {
		if why := hasOldCert(want, v, keys, f, now); why != "" && !h.Components[v].Running.Is(model.Older) {
			older := model.Is(model.Older)
			if v == model.APIServer { // this keeps new connections away during its restart
				older = model.OlderKeys()
			}
			h.Components[v].Running = older.Because(why)
		}
	}
	why := lostKubeletCert(want, f)
	if want.DropsEmbeddedCert(f.KubeletEmbedded, now) {
		why = "the client certificate in " + want.Inputs.Layout.Kubelet.Kubeconfig + " has expired"
	}
	if kubelet := &h.Components[model.Kubelet]; why != "" && h.Runs(model.Kubelet) {
		kubelet.Running = model.Is(model.Older).Because(why)
	} else if why != "" {
		kubelet.Running = kubelet.Running.Because(why)
	}
}

// renewalRestarts computes model.Host.RenewalRestarts. A renewal that replaces an expired certificate is a repair, and does not wait.
func renewalRestarts(want *goal.Host, keys Keyring, f inspect.Facts, now time.Time) (units model.ComponentSet) {
	if keys.Shared == nil || replacesExpired(want, keys, f, now) {
		return units
	}

	isDue := func(cred inventory.Credential) bool {
		cert, renewed := lists.Find(want.Certs, func(c pki.Cert) bool { return c.OnlyEnd && c.Path == cred.Path })
		if !renewed {
			return false
		}

		text := f.Files[cert.Path]
		have, err := pki.Inspect(text, keys.ca(cert.Issuer, f))
		return err == nil && (!pki.Current(have, cert, now) || keys.Shared.Replaced(text))
	}

	for _, c := range inventory.Clients {
		hasDueCert := slices.ContainsFunc(want.StartupCredentials(c, f.Inventory.Components[c]), isDue)
		hasDueConf := c == model.Kubelet && kubeletConfProblem(want, keys, f, now) != ""
		units[c] = f.Services[c].Up && (hasDueCert || hasDueConf)
	}
	return units
}

// replacesExpired reports whether a host has an adopted certificate that has expired, and that quorate can renew.
func replacesExpired(want *goal.Host, keys Keyring, f inspect.Facts, now time.Time) bool {
	needsRepair := func(text []byte, issuer pki.CA) bool {
		cert, err := pki.Inspect(text, keys.ca(issuer, f))
		return err == nil && now.After(cert.NotAfter) && (cert.IssuedByUs || keys.Shared.Replaced(text))
	}

	return needsRepair(f.KubeletEmbedded, pki.KubernetesCA) ||
		slices.ContainsFunc(want.Certs, func(c pki.Cert) bool { return c.OnlyEnd && needsRepair(f.Files[c.Path], c.Issuer) })
}

// awaitsRestart keeps the certificate that an API server presents from counting as wrong while only its restart can change it.
func awaitsRestart(h *model.Host, want *goal.Host) {
	if h.Components[model.APIServer].HasOlderKeys() && !release.ServingCertReload.In(want.Inputs.Spec.Kubernetes.Version) {
		h.ServesName = model.Unknown[bool]("it reads its certificate when it restarts")
	}
}

// readOnce returns the files that a component reads only at startup, and that its stamp does not cover.
func readOnce(want *goal.Host, v model.Component, is service.State) []string {
	paths := slices.Clone(want.Services[v].Once)
	if v == model.APIServer && len(is.Argv) > 0 {
		for _, flag := range want.StartupCertFlags() {
			paths = append(paths, lists.Map(edit.ReadArguments(is.Argv[1:]).Get(flag), path.Clean)...)
		}
	}
	return paths
}

// kubeletConfProblem returns why the certificate in kubelet.conf must be renewed, or "".
func kubeletConfProblem(want *goal.Host, keys Keyring, f inspect.Facts, now time.Time) string {
	if !want.RenewsKubeletConf() {
		return ""
	}
	have, err := pki.Inspect(f.KubeletEmbedded, keys.ca(pki.KubernetesCA, f))
	if err != nil { // it has none
		return ""
	}
	return pki.Explain(have, pki.Cert{OnlyEnd: true}, now)
}

// hasOldCert returns why a running component must restart for a certificate that it reads only at startup: the certificate is due for
// renewal, or was renewed since. It returns "" if no restart is needed.
func hasOldCert(want *goal.Host, v model.Component, keys Keyring, f inspect.Facts, now time.Time) string {
	is := f.Services[v]
	if want.Services[v] == nil || !is.Up {
		return ""
	}
	svc := service.Service{Once: readOnce(want, v, is)}
	for _, c := range want.Certs {
		if !slices.Contains(svc.Once, c.Path) {
			continue
		}
		if !c.OnlyEnd && !pki.IsPEM(f.Files[c.Path]) {
			return "it only reads its certificate at startup, and gets a new one"
		}
		if have, err := pki.Inspect(f.Files[c.Path], keys.ca(c.Issuer, f)); err == nil && pki.Explain(have, c, now) != "" {
			return "it only reads its certificate at startup, and the certificate is due for renewal"
		}
	}
	if svc.HasReadOnce(is).Is(false) {
		return "its certificate was renewed, and it only reads it at startup"
	}
	return ""
}
