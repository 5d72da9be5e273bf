package s3

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/wait"
)

// StatusError is a response other than 200.
type StatusError struct {
	Host   string `xml:"-"`
	Status int    `xml:"-"`
	Code   string // such as AccessDenied
	Region string // the bucket's, if the request was for another
	moved  bool   // the next request goes to that region's endpoint
}

func (e *StatusError) Error() string {
	text := strings.TrimSpace(fmt.Sprintf("%s returned %d %s %s", e.Host, e.Status, http.StatusText(e.Status), plain.Line(e.Code)))
	if e.Region != "" {
		text += "; the bucket is in the region " + e.Region
	}
	return text
}

// Is makes a missing object an fs.ErrNotExist.
func (e *StatusError) Is(target error) bool { return target == fs.ErrNotExist && e.Code == "NoSuchKey" }

// finalError is an error that a retry would repeat.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

type request struct {
	method, path string
	query        url.Values
	body         io.ReaderAt
}

// do sends a request and passes a successful response to read. It retries what may be temporary, including errors of read.
func (c *Client) do(ctx context.Context, r request, read func(*http.Response) error) error {
	for try := 0; ; try++ {
		err := c.attempt(ctx, r, read)
		if err == nil || try >= len(c.pauses) || !temporary(err) {
			return err
		}
		if !wait.Sleep(ctx, c.pauses[try]) {
			return err
		}
	}
}

func temporary(err error) bool {
	if e, ok := errors.AsType[*StatusError](err); ok {
		return e.Status >= 500 && e.Status != http.StatusNotImplemented || e.Status == http.StatusTooManyRequests ||
			e.Code == "RequestTimeout" || e.Region != "" && e.Status >= 400 || e.moved
	}
	_, final := errors.AsType[finalError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return !final && !untrusted
}

// canonicalPath makes a path from QueryEscape's result. The signature requires more escaping than a URL does, such as of "=".
var canonicalPath = strings.NewReplacer("+", "%20", "%2F", "/")

var regionName = regexp.MustCompile(`^[A-Za-z0-9-]{1,63}$`)

var awsEndpoint = regexp.MustCompile(`^s3(\.[a-z0-9-]+)?\.amazonaws\.com$`)

func (c *Client) attempt(ctx context.Context, r request, read func(*http.Response) error) error {
	key, err := c.credentials(ctx)
	if err != nil {
		return finalError{err}
	}
	if c.timeout > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	region := c.region.Load().(string)
	to := url.URL{Scheme: c.base.Scheme, Host: c.host.Load().(string), Path: r.path,
		RawQuery: strings.ReplaceAll(r.query.Encode(), "+", "%20"), RawPath: canonicalPath.Replace(url.QueryEscape(r.path))}
	req, err := http.NewRequestWithContext(ctx, r.method, to.String(), nil)
	if err != nil {
		return finalError{err}
	}
	sum := sha256.New()
	if r.body != nil {
		short := md5.New() // buckets with object lock require MD5
		if req.ContentLength, err = io.Copy(io.MultiWriter(sum, short), io.NewSectionReader(r.body, 0, math.MaxInt64)); err != nil {
			return finalError{err}
		}
		req.Body = io.NopCloser(io.NewSectionReader(r.body, 0, req.ContentLength))
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(short.Sum(nil)))
		if req.ContentLength > 1<<20 {
			req.Header.Set("Expect", "100-continue") // lets the server refuse before the body is sent
		}
	}
	key.sign(req, region, hex.EncodeToString(sum.Sum(nil)), time.Now().UTC())
	response, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return read(response)
	}
	e := &StatusError{Host: to.Host, Status: response.StatusCode}
	_ = xml.NewDecoder(io.LimitReader(response.Body, 1<<12)).Decode(e) // the status says enough
	if e.Region = cmp.Or(e.Region, response.Header.Get("X-Amz-Bucket-Region")); e.Region == region || !regionName.MatchString(e.Region) {
		e.Region = ""
	} else {
		if e.moved = e.Status == http.StatusMovedPermanently && awsEndpoint.MatchString(to.Host); e.moved {
			c.host.Store("s3." + e.Region + ".amazonaws.com")
		}
		c.region.Store(e.Region)
	}
	return e
}
