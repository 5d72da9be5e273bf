package s3

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// throttledUntil responds in memory with SlowDown until then. It has its bucket in its host name.
type throttledUntil time.Time

func (until throttledUntil) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch {
	case r.Method == http.MethodGet && r.URL.Path != "/":
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	case time.Now().Before(time.Time(until)):
		http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
	default:
		w.Header().Set("ETag", "x")
	}
	return w.Result(), nil
}

func TestThrottling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testenv.Must(New(Config{URL: "https://bucket.s3.example.com/prod", Credentials: Credentials{ID: "id", Secret: "s"}.Static()}))

		c.http.Transport = throttledUntil(time.Now().Add(25 * time.Second))
		if err := c.Put(t.Context(), "object", []byte("data")); err != nil {
			t.Errorf("throttled for 25 s: %v", err)
		}

		c.http.Transport = throttledUntil(time.Now().Add(time.Hour))
		_, err := c.List(t.Context(), "keys/")
		if err == nil {
			t.Fatal("a throttled list has succeeded")
		}
		testenv.Contains(t, err.Error(), "SlowDown")
	})
}

func TestProxy(t *testing.T) {
	var asked string
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = r.URL.String()
		w.Header().Set("ETag", "x")
	}))
	defer proxy.Close()
	c := testenv.Must(New(Config{URL: "http://s3.invalid/bucket", Proxy: proxy.URL, Credentials: Credentials{ID: "id", Secret: "s"}.Static()}))
	defer c.Close()

	if err := c.Put(t.Context(), "object", []byte("data")); err != nil || asked != "http://s3.invalid/bucket/object" {
		t.Errorf("the proxy was asked for %q: %v", asked, err)
	}
}
