package addon

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	authentication "k8s.io/api/authentication/v1"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// issuer is an OpenID Connect provider on loopback.
type issuer struct {
	url string
	key *rsa.PrivateKey
}

var base64URL = base64.RawURLEncoding.EncodeToString

// startIssuer starts a provider and gives the API server the flags for it.
func (l *live) startIssuer(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys": [{"kty": "RSA", "e": "AQAB", "n": %q}]}`, base64URL(key.N.Bytes()))
			return
		}
		fmt.Fprintf(w, `{"issuer": "https://%s", "jwks_uri": "https://%[1]s/keys"}`, r.Host)
	}))
	t.Cleanup(server.Close)
	l.issuer = issuer{server.URL, key}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	t.Setenv("SSL_CERT_FILE", l.put(t, "/issuer.crt", string(ca)))
	maps.Copy(l.in.Spec.Components["kube-apiserver"].ExtraArgs, map[string]spec.Values{"oidc-issuer-url": {server.URL},
		"oidc-client-id": {"k8s"}, "oidc-groups-claim": {"roles"}, "oidc-required-claim": {"team=ops", "hall=a"}})
}

func (i issuer) token(t *testing.T, audience, team string) string {
	claims := fmt.Appendf(nil, `{"iss": %q, "aud": %q, "team": %q, "hall": "a", "sub": "ada", "roles": ["dev"], "exp": %d}`,
		i.url, audience, team, time.Now().Add(time.Hour).Unix())
	text := base64URL([]byte(`{"alg": "RS256"}`)) + "." + base64URL(claims)
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, i.key, crypto.SHA256, sum[:])
	if err != nil {
		t.Fatal(err)
	}
	return text + "." + base64URL(signature)
}

func (l *live) oidc(t *testing.T) {
	c := l.client(t)
	review := func(audience, team string) authentication.TokenReviewStatus {
		r := authentication.TokenReview{Spec: authentication.TokenReviewSpec{Token: l.issuer.token(t, audience, team)}}
		r.APIVersion, r.Kind = "authentication.k8s.io/v1", "TokenReview"
		body, _ := json.Marshal(r)
		body, err := c.Rest.Post().AbsPath("/apis/authentication.k8s.io/v1/tokenreviews").
			SetHeader("Content-Type", "application/json").SetHeader("Accept", "application/json").Body(body).DoRaw(t.Context())
		if err != nil || json.Unmarshal(body, &r) != nil {
			t.Fatalf("%v: %s", err, body)
		}
		return r.Status
	}
	testenv.Eventually(t, patience, "the token is accepted", func() error {
		if s := review("k8s", "ops"); !s.Authenticated {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	if user := review("k8s", "ops").User; user.Username != l.issuer.url+"#ada" || !slices.Contains(user.Groups, "dev") {
		t.Errorf("authenticated as %+v", user)
	}
	if review("other", "ops").Authenticated || review("k8s", "sales").Authenticated {
		t.Error("a token for another client, or without the required claim, was accepted")
	}
}
