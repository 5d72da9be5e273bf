package s3

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestParseCredentials(t *testing.T) {
	const plain = "[default]\r\naws_access_key_id = a\r\naws_secret_access_key = b=\r\n"
	for text, good := range map[string]bool{plain: true, "export AWS_ACCESS_KEY_ID='a'\nAWS_SECRET_ACCESS_KEY=\"b=\"": true,
		plain + plain: false, plain + "aws_session_token=c": false, "a:b": false} {
		if c, err := ParseCredentials([]byte(text)); (err == nil) != good || good && c != (Credentials{ID: "a", Secret: "b="}) {
			t.Errorf("%q: %v, %v", text, c, err)
		}
	}
}

// A real server checks the signature in test/e2e.
func TestPlainWebServerIsRejected(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/login", http.StatusFound)
		case "/login":
			w.Header().Set("ETag", "x")
		}
	}))
	defer s.Close()
	for _, path := range []string{"/", "/moved"} {
		if Put(t.Context(), Config{URL: s.URL + path, Credentials: Credentials{}.Static()}, "s3.go") == nil {
			t.Errorf("%s counts as stored", path)
		}
	}
}
