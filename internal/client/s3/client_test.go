package s3

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

func serve(t *testing.T, path string, handle http.HandlerFunc) *Client {
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	c, err := New(Config{URL: s.URL + path, Credentials: Credentials{ID: "a", Secret: "b", Token: "token"}.Static()})
	if err != nil {
		t.Fatal(err)
	}
	c.pauses = make([]time.Duration, 3)
	return c
}

// The example "GET Bucket (List Objects)" of the specification.
func TestSignature(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "https://examplebucket.s3.amazonaws.com/?max-keys=2&prefix=J", nil)
	Credentials{ID: "id", Secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}.sign(r, "us-east-1",
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855", time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC))
	if got := r.Header.Get("Authorization"); !strings.HasSuffix(got, "=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7") {
		t.Error(got)
	}
}

func TestRetries(t *testing.T) {
	tries := 0
	c := serve(t, "/bucket", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		auth := r.Header.Get("Authorization")
		switch tries++; {
		case strings.HasSuffix(r.URL.Path, "/absent"):
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		case !strings.Contains(auth, "/eu-west-1/"):
			http.Error(w, "<Error><Region>eu-west-1</Region></Error>", http.StatusBadRequest)
		case tries == 2:
			http.Error(w, "", http.StatusServiceUnavailable)
		case r.Method == http.MethodGet:
			w.Header().Set("Content-Length", "4")
			fmt.Fprint(w, "data"[:min(4, tries-2)]) // the connection breaks once
		case string(body) == "data" && r.Header.Get("X-Amz-Security-Token") == "token" && strings.Contains(auth, ";x-amz-security-token"):
			w.Header().Set("ETag", "x")
		}
	})
	if err := c.Put(t.Context(), "x", []byte("data")); err != nil || tries != 3 {
		t.Errorf("put: %v after %d tries", err, tries)
	}
	if _, err := c.Get(t.Context(), "absent", 9); !errors.Is(err, fs.ErrNotExist) || tries != 4 {
		t.Errorf("a missing object: %v after %d tries", err, tries)
	}
	if got, err := c.Get(t.Context(), "x", 9); err != nil || string(got) != "data" || tries != 6 {
		t.Errorf("get: %q, %v after %d tries", got, err, tries)
	}
}

func TestList(t *testing.T) {
	for path, bucket := range map[string]string{"/bucket/prod/": "/bucket", "/prod": "/"} {
		c := serve(t, path, func(w http.ResponseWriter, r *http.Request) {
			switch prefix := r.FormValue("prefix"); {
			case r.URL.Path != bucket:
				http.NotFound(w, r)
			case r.FormValue("continuation-token") != "a b+" || prefix == "prod/endless/":
				fmt.Fprintf(w, "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a b+</NextContinuationToken>"+
					"<Contents><Key>%s1</Key><Size>7</Size></Contents></ListBucketResult>", prefix)
			default:
				fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s2</Key></Contents><Contents><Key>x</Key></Contents></ListBucketResult>", prefix)
			}
		})
		if got, err := c.List(t.Context(), "keys/"); err != nil || fmt.Sprint(got) != "[{keys/1 7} {keys/2 0}]" {
			t.Errorf("%s: %v, %v", path, got, err)
		}
		if _, err := c.List(t.Context(), "endless/"); err == nil {
			t.Errorf("%s: a list without an end is accepted", path)
		}
	}
}

// With the bucket in the host name, the first guess asks for an object with parameters that some servers do not implement.
func TestListAfterNotImplemented(t *testing.T) {
	wrong := 0
	c := serve(t, "/prod", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			wrong++
			http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusNotImplemented)
			return
		}
		fmt.Fprint(w, "<ListBucketResult><Contents><Key>prod/keys/1</Key></Contents></ListBucketResult>")
	})
	for range 2 {
		if got, err := c.List(t.Context(), "keys/"); err != nil || len(got) != 1 || wrong != 1 {
			t.Errorf("got %v, %v after %d wrong guesses; want one object after one", got, err, wrong)
		}
	}
}

func TestListRangeReadsOnlyItsPages(t *testing.T) {
	pages := 0
	c := serve(t, "/bucket/prod", func(w http.ResponseWriter, r *http.Request) {
		n, _ := strconv.Atoi(strings.TrimPrefix(r.FormValue("start-after"), "prod/s/") + r.FormValue("continuation-token"))
		pages++
		fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>%d</NextContinuationToken>"+
			"<Contents><Key>prod/s/%[2]d</Key></Contents></ListBucketResult>", n < 8, n+1)
	})
	for only, want := range map[Range]string{
		{After: "s/3", Before: "s/6"}: "[{s/4 0} {s/5 0}] in 3 pages", {After: "s/7"}: "[{s/8 0} {s/9 0}] in 2 pages",
		{Most: 1}: "[{s/1 0} {s/2 0}] in 2 pages",
	} {
		pages = 0
		objects := testenv.Must(c.ListRange(t.Context(), "s/", only))
		if got := fmt.Sprintf("%v in %d pages", objects, pages); got != want {
			t.Errorf("%+v: got %s, want %s", only, got, want)
		}
	}
}

func TestSettings(t *testing.T) {
	dir := t.TempDir()
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for variable, text := range map[string]string{
		"AWS_CONFIG_FILE": "[profile sso]\nregion = eu-west-1\nendpoint_url = https://s3.example.com/\n" +
			`credential_process = echo '{"AccessKeyId":"process","SecretAccessKey":"s","SessionToken":"t"}'`,
		"AWS_SHARED_CREDENTIALS_FILE": "[default]\naws_access_key_id=file\naws_secret_access_key=s\n" +
			"[other]\naws_access_key_id=other\naws_secret_access_key=s\naws_session_token=t\n",
	} {
		t.Setenv(variable, dir+"/"+variable)
		testenv.WriteFile(t, dir+"/"+variable, text, 0o600)
	}
	check := func(profile, want string) {
		t.Helper()
		cfg, err := Settings{URL: "s3://b/p", Profile: profile}.Config()
		var key Credentials
		if err == nil {
			key, err = cfg.Credentials(t.Context())
		}
		if got := fmt.Sprintf("%s %s %s %v", cfg.URL, key.ID, key.Token, err); !strings.Contains(got, want) {
			t.Errorf("profile %q: got %s, want %s", profile, got, want)
		}
	}
	check("", "https://s3.us-east-1.amazonaws.com/b/p file  <nil>")
	t.Setenv("AWS_ACCESS_KEY_ID", "variable")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
	check("", " variable  <nil>")
	check("other", " other t <nil>")
	check("sso", "https://s3.example.com/b/p process t <nil>")
	check("absent", `no S3 credentials`)
}
