package component

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	apiserver "k8s.io/apiserver/pkg/apis/apiserver/v1"

	"quorate.dev/quorate/internal/config/spec"
)

// jwtAuthenticators translates the oidc-* flags, which kube-apiserver refuses next to --authentication-config.
// Users get the same names and groups as they would with the flags.
func jwtAuthenticators(args map[string]spec.Values) []apiserver.JWTAuthenticator {
	flag := func(name string) string { return args["oidc-"+name].Last() }
	if flag("issuer-url") == "" {
		return nil
	}
	jwt := apiserver.JWTAuthenticator{Issuer: apiserver.Issuer{URL: flag("issuer-url"), Audiences: []string{flag("client-id")}}}

	claim, prefix := cmp.Or(flag("username-claim"), "sub"), flag("username-prefix")
	if prefix == "-" {
		prefix = ""
	} else if prefix == "" && claim != "email" {
		prefix = jwt.Issuer.URL + "#"
	}
	jwt.ClaimMappings.Username = apiserver.PrefixedClaimOrExpression{Claim: claim, Prefix: &prefix}
	if claim, prefix := flag("groups-claim"), flag("groups-prefix"); claim != "" {
		jwt.ClaimMappings.Groups = apiserver.PrefixedClaimOrExpression{Claim: claim, Prefix: &prefix}
	}

	required := map[string]string{}
	for _, pair := range args["oidc-required-claim"] {
		claim, value, _ := strings.Cut(pair, "=")
		required[strings.TrimSpace(claim)] = strings.TrimSpace(value)
	}
	for _, claim := range slices.Sorted(maps.Keys(required)) {
		jwt.ClaimValidationRules = append(jwt.ClaimValidationRules, apiserver.ClaimValidationRule{Claim: claim, RequiredValue: required[claim]})
	}
	return []apiserver.JWTAuthenticator{jwt}
}
