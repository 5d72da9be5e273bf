package s3

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// regional responds in memory, as AWS does for a bucket in that region.
type regional string

func (region regional) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if !strings.Contains(r.URL.Host, string(region)) || !strings.Contains(r.Header.Get("Authorization"), string(region)) {
		w.Header().Set("X-Amz-Bucket-Region", string(region))
		w.WriteHeader(http.StatusMovedPermanently)
	}
	return w.Result(), nil
}

func TestOnlyAWSRedirectsToAnotherRegion(t *testing.T) {
	for host, follows := range map[string]bool{"s3.us-east-1.amazonaws.com": true, "s3.example.com": false} {
		c, err := New(Config{URL: "https://" + host + "/bucket", Credentials: Credentials{ID: "id", Secret: "secret"}.Static()})
		if err != nil {
			t.Fatal(err)
		}
		c.http.Transport, c.pauses = regional("eu-west-1"), []time.Duration{0}
		if _, err := c.Get(t.Context(), "object", 1); (err == nil) != follows {
			t.Errorf("%s: %v", host, err)
		}
	}
}

// newBucket responds in memory, as AWS does for a bucket that was just created in eu-west-1.
type newBucket struct{ endpoint string }

func (b newBucket) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.URL.Host != "backups.s3.eu-west-1.amazonaws.com" || !strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/") {
		w.WriteHeader(http.StatusTemporaryRedirect)
		fmt.Fprintf(w, "<Error><Code>TemporaryRedirect</Code><Endpoint>%s</Endpoint></Error>", b.endpoint)
	}
	return w.Result(), nil
}

func TestTemporaryRedirectStaysWithinAWS(t *testing.T) {
	for endpoint, follows := range map[string]bool{"backups.s3-eu-west-1.amazonaws.com": true, "s3-eu-west-1.example.com": false} {
		c := testenv.Must(New(Config{URL: "https://backups.s3.amazonaws.com/prod", Credentials: Credentials{ID: "id", Secret: "s"}.Static()}))
		c.http.Transport = newBucket{endpoint}
		c.pauses = nil

		if _, err := c.Get(t.Context(), "object", 1); (err == nil) != follows {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
}
