package s3

import (
	"context"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// Credentials are an access key.
type Credentials struct{ ID, Secret string }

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
			return Credentials{}, errors.New("it contains several access keys; use a file with only the one for snapshots")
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

// client does not follow redirects, which would turn the PUT into a GET.
var client = http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// Put uploads a file to a URL whose path needs no escaping. The server verifies its digests.
func Put(ctx context.Context, c Credentials, region, url, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	sum, short := sha256.New(), md5.New() // buckets with object lock require MD5
	size, err := io.Copy(io.MultiWriter(sum, short), f)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, url, io.NewSectionReader(f, 0, size))
	if err != nil {
		return err
	}
	r.ContentLength = size
	r.Header.Set("Expect", "100-continue") // lets the server refuse before the file is sent
	r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(short.Sum(nil)))
	c.sign(r, region, hex.EncodeToString(sum.Sum(nil)), time.Now().UTC())
	answer, err := client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		var why struct{ Code string }
		_ = xml.NewDecoder(io.LimitReader(answer.Body, 1<<12)).Decode(&why) // the status says enough
		return fmt.Errorf("%s returned %s", r.URL.Host, strings.TrimSpace(answer.Status+" "+why.Code))
	}
	if answer.Header.Get("ETag") == "" {
		return fmt.Errorf("%s returned 200 without an ETag, so it may not be an S3 server", r.URL.Host)
	}
	return nil
}

// sign adds a signature of version 4:
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
func (c Credentials) sign(r *http.Request, region, payload string, now time.Time) {
	const algorithm, signed = "AWS4-HMAC-SHA256", "content-md5;host;x-amz-content-sha256;x-amz-date"
	stamp := now.Format("20060102T150405Z")
	scope := stamp[:8] + "/" + region + "/s3/aws4_request"
	request := sha256.Sum256([]byte(strings.Join([]string{r.Method, r.URL.EscapedPath(), "", "content-md5:" + r.Header.Get("Content-MD5"),
		"host:" + r.URL.Host, "x-amz-content-sha256:" + payload, "x-amz-date:" + stamp, "", signed, payload}, "\n")))
	key := []byte("AWS4" + c.Secret)
	for _, part := range append(strings.Split(scope, "/"), fmt.Sprintf("%s\n%s\n%s\n%x", algorithm, stamp, scope, request)) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	r.Header.Set("X-Amz-Content-Sha256", payload)
	r.Header.Set("X-Amz-Date", stamp)
	r.Header.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x", algorithm, c.ID, scope, signed, key))
}
