package spec

import (
	"net/url"
	"slices"
	"strings"
)

// IsOIDCFlag reports whether a flag of kube-apiserver configures OpenID Connect.
func IsOIDCFlag(flag string) bool { return strings.HasPrefix(flag, "oidc-") }

const apiServerArgs = "spec.components.kube-apiserver.extraArgs."

// validateOIDC checks that the API server can start with the OIDC flags in the file.
func validateOIDC(r *report, s Spec) {
	args := s.Components["kube-apiserver"].ExtraArgs
	flags := sorted(args)
	first := slices.IndexFunc(flags, IsOIDCFlag)
	if first < 0 {
		return
	}
	switch {
	case s.PatchesFolder != "": // a patch may set the others
	case args["oidc-issuer-url"].Last() == "" || args["oidc-client-id"].Last() == "":
		r.bad(apiServerArgs+flags[first], "both oidc-issuer-url and oidc-client-id", "kube-apiserver does not start with incomplete OIDC flags")
	case len(args["oidc-username-claim"]) > 0 && args["oidc-username-claim"].Last() == "":
		r.bad(apiServerArgs+"oidc-username-claim", "a claim such as email", "kube-apiserver does not start with an empty claim")
	}
}

func issuerURL(value string) Issue {
	switch u, err := url.Parse(value); {
	case value == "":
	case err != nil || u.Scheme != "https":
		return mistake(value, "is not an HTTPS URL", "", "a URL such as https://id.example.com")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return Issue{Problem: "an issuer URL cannot have a user name, a query or a fragment", Expected: "a URL such as https://id.example.com"}
	}
	return Issue{}
}

func requiredClaim(value string) Issue {
	if claim, _, found := strings.Cut(value, "="); !found || strings.TrimSpace(claim) == "" {
		return mistake(value, "is not a claim with a value", "", "claim=value")
	}
	return Issue{}
}
