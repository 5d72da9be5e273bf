package s3

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Credentials are an access key. Only temporary ones have a session token and an expiry.
type Credentials struct {
	ID, Secret, Token string
	Expires           time.Time
}

// Static returns a source that always supplies these credentials.
func (c Credentials) Static() func(context.Context) (Credentials, error) {
	return func(context.Context) (Credentials, error) { return c, nil }
}

// ParseCredentials parses one access key, in the format of an AWS credentials file or environment variables. Its errors contain no
// secrets.
func ParseCredentials(text []byte) (c Credentials, err error) {
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		to := new("")
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "aws_access_key_id":
			to = &c.ID
		case "aws_secret_access_key":
			to = &c.Secret
		case "aws_session_token":
			return Credentials{}, errors.New("it contains a session token, which expires; use a long-lived access key")
		}
		if *to != "" {
			return Credentials{}, errors.New("it contains several access keys; name one with the key profile, or use a file with only one")
		}
		*to = strings.Trim(value, " \t\r\n\"'")
	}
	if c.ID == "" || c.Secret == "" {
		return Credentials{}, errors.New("it contains no access key; add the lines aws_access_key_id=… and aws_secret_access_key=…")
	}
	return c, nil
}

// Text returns the credentials in a format that ParseCredentials accepts.
func (c Credentials) Text() []byte {
	return fmt.Appendf(nil, "aws_access_key_id=%s\naws_secret_access_key=%s\n", c.ID, c.Secret)
}

// sign adds a signature of version 4. The request's query must be in canonical form.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
func (c Credentials) sign(r *http.Request, region, payload string, now time.Time) {
	const algorithm = "AWS4-HMAC-SHA256"
	stamp := now.Format("20060102T150405Z")
	scope := stamp[:8] + "/" + region + "/s3/aws4_request"
	r.Header.Set("X-Amz-Content-Sha256", payload)
	r.Header.Set("X-Amz-Date", stamp)
	if c.Token != "" {
		r.Header.Set("X-Amz-Security-Token", c.Token)
	}
	headers := map[string]string{"host": r.URL.Host}
	for name, values := range r.Header {
		if name = strings.ToLower(name); name == "content-md5" || strings.HasPrefix(name, "x-amz-") {
			headers[name] = values[0]
		}
	}
	names := slices.Sorted(maps.Keys(headers))
	lines := []string{r.Method, r.URL.EscapedPath(), r.URL.RawQuery}
	for _, name := range names {
		lines = append(lines, name+":"+headers[name])
	}
	signed := strings.Join(names, ";")
	request := sha256.Sum256([]byte(strings.Join(append(lines, "", signed, payload), "\n")))
	key := []byte("AWS4" + c.Secret)
	for _, part := range append(strings.Split(scope, "/"), fmt.Sprintf("%s\n%s\n%s\n%x", algorithm, stamp, scope, request)) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	r.Header.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x", algorithm, c.ID, scope, signed, key))
}
