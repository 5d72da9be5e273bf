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
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/wait"
)

// StatusError is a response other than 200.
type StatusError struct {
	Host     string `xml:"-"`
	Status   int    `xml:"-"`
	Code     string // such as AccessDenied
	Region   string // the bucket's, if the request was for another
	Endpoint string // where AWS has the bucket, in a redirect

	moved      bool // the next request goes to another endpoint
	retryAfter time.Duration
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

// maxRedirects allows for a change of the region and then of the endpoint.
const maxRedirects = 2

// do sends a request and passes a successful response to read. It retries what may be temporary, including errors of read.
func (c *Client) do(ctx context.Context, r request, read func(*http.Response) error) error {
	pauses, throttled := c.pauses, c.throttled
	for redirects := 0; ; {
		err := c.attempt(ctx, r, read)
		status, _ := errors.AsType[*StatusError](err)

		var pause time.Duration
		switch {
		case err == nil:
			return nil
		case status.redirects() && redirects < maxRedirects:
			redirects++
		case status.throttles() && len(throttled) > 0:
			pause = throttled[0]/2 + rand.N(throttled[0]/2+1) // hosts that were throttled together must not return together
			pause = max(pause, min(status.retryAfter, maxRetryAfter))
			throttled = throttled[1:]
		case temporary(err) && !status.throttles() && len(pauses) > 0:
			pause = pauses[0]
			pauses = pauses[1:]
		default:
			return err
		}
		if !wait.Sleep(ctx, pause) {
			return err
		}
	}
}

// maxRetryAfter limits the pause that a server can ask for.
const maxRetryAfter = time.Minute

// redirects reports whether the next request goes to another endpoint, or is signed for another region.
func (e *StatusError) redirects() bool {
	return e != nil && (e.moved || (e.Region != "" && e.Status >= 400))
}

func (e *StatusError) throttles() bool {
	return e != nil && (e.Status == http.StatusTooManyRequests || e.Code == "SlowDown")
}

func temporary(err error) bool {
	if e, ok := errors.AsType[*StatusError](err); ok {
		return (e.Status >= 500 && e.Status != http.StatusNotImplemented) || e.throttles() || e.Code == "RequestTimeout"
	}
	_, final := errors.AsType[finalError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return !final && !untrusted
}

// canonicalPath makes a path from QueryEscape's result. The signature requires more escaping than a URL does, such as of "=".
var canonicalPath = strings.NewReplacer("+", "%20", "%2F", "/")

var regionName = regexp.MustCompile(`^[A-Za-z0-9-]{1,63}$`)

// awsEndpoint matches a host name of Amazon S3. Its groups are the bucket with a dot, and the region; both are optional.
var awsEndpoint = regexp.MustCompile(`^([a-z0-9.-]+\.)?s3(?:[.-]([a-z]{2}(?:-[a-z]+)+-[0-9]+))?\.amazonaws\.com$`)

// follow adopts the region and the endpoint that a response names. Only AWS may redirect, and only to its own regional endpoint for the
// same bucket, because requests carry a session token. It does so temporarily for up to a day after a bucket's creation.
func (c *Client) follow(e *StatusError, header http.Header, signedFor string) {
	e.Region = cmp.Or(e.Region, header.Get("X-Amz-Bucket-Region"))
	if named := awsEndpoint.FindStringSubmatch(e.Endpoint); named != nil {
		e.Region = cmp.Or(e.Region, named[2])
	}
	if !regionName.MatchString(e.Region) {
		e.Region = ""
		return
	}

	isRedirect := e.Status == http.StatusMovedPermanently || e.Status == http.StatusTemporaryRedirect
	if at := awsEndpoint.FindStringSubmatch(e.Host); at != nil && isRedirect && at[2] != e.Region {
		c.host.Store(at[1] + "s3." + e.Region + ".amazonaws.com")
		e.moved = true
	}
	c.region.Store(e.Region)
	if e.Region == signedFor {
		e.Region = ""
	}
}

func (c *Client) attempt(ctx context.Context, r request, read func(*http.Response) error) error {
	key, err := c.credentials(ctx)
	if err != nil {
		return finalError{err}
	}
	ctx, cancel := limits.Idle(ctx, limits.S3Stall)
	defer cancel()
	region := c.region.Load().(string)
	to := url.URL{Scheme: c.base.Scheme, Host: c.host.Load().(string), Path: r.path,
		RawQuery: strings.ReplaceAll(r.query.Encode(), "+", "%20"), RawPath: canonicalPath.Replace(url.QueryEscape(r.path))}
	req, err := http.NewRequestWithContext(ctx, r.method, to.String(), nil)
	if err != nil {
		return finalError{err}
	}
	sum := sha256.New()
	if r.body != nil {
		content := func() io.Reader { return limits.Reader(ctx, io.NewSectionReader(r.body, 0, math.MaxInt64)) }
		short := md5.New() // buckets with object lock require MD5
		if req.ContentLength, err = io.Copy(io.MultiWriter(sum, short), content()); err != nil {
			return finalError{err}
		}
		req.Body = io.NopCloser(io.LimitReader(content(), req.ContentLength))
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
		response.Body = io.NopCloser(limits.Reader(ctx, response.Body))
		return read(response)
	}
	e := &StatusError{Host: to.Host, Status: response.StatusCode}
	_ = xml.NewDecoder(io.LimitReader(response.Body, 1<<12)).Decode(e) // the status says enough
	if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil {
		e.retryAfter = time.Duration(seconds) * time.Second
	}
	c.follow(e, response.Header, region)
	return e
}
