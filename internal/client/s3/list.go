package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
)

// Object is an entry of a listing. Its name is relative to the client's URL.
type Object struct {
	Name string `xml:"Key"`
	Size int64
}

// Range restricts a listing to the names between After and Before. The zero value has all.
type Range struct {
	After, Before string
	Most          int // the listing may end once it has more objects than this; 0: no limit
}

// Has reports whether a name is in the range.
func (r Range) Has(name string) bool { return name > r.After && (r.Before == "" || name < r.Before) }

// Enough reports whether a listing may end with these objects.
func (r Range) Enough(found []Object) bool { return r.Most > 0 && len(found) > r.Most }

// List returns the objects whose names start with prefix.
func (c *Client) List(ctx context.Context, prefix string) ([]Object, error) {
	return c.ListRange(ctx, prefix, Range{})
}

// ListRange is List for a part of those objects.
func (c *Client) ListRange(ctx context.Context, prefix string, only Range) ([]Object, error) {
	path := strings.TrimPrefix(c.base.Path+"/", "/")
	bucket, below, _ := strings.Cut(path, "/")
	if bucket == "" || c.bucketHost.Load() {
		return c.list(ctx, "/", path, prefix, only)
	}
	all, err := c.list(ctx, "/"+bucket, below, prefix, only)
	if errors.As(err, new(*StatusError)) || errors.As(err, new(finalError)) {
		// A URL does not show whether the bucket is in its path or in its host name, and servers differ in how they reject the wrong guess.
		all, second := c.list(ctx, "/", path, prefix, only)
		if second == nil {
			c.bucketHost.Store(true)
			return all, nil
		}
		if errors.Is(err, fs.ErrNotExist) { // the server has taken the list for an object, so the second guess was right
			return nil, second
		}
	}
	return all, err
}

func (c *Client) list(ctx context.Context, bucket, below, prefix string, only Range) (all []Object, err error) {
	query, seen := url.Values{"list-type": {"2"}, "prefix": {below + prefix}}, map[string]bool{"": true}
	if only.After != "" {
		query.Set("start-after", below+only.After)
	}
	for {
		var page struct {
			XMLName               xml.Name `xml:"ListBucketResult"`
			Contents              []Object
			IsTruncated           bool
			NextContinuationToken string
		}
		err := c.do(ctx, request{method: http.MethodGet, path: bucket, query: query}, func(r *http.Response) error {
			text, err := io.ReadAll(io.LimitReader(r.Body, 16<<20))
			if err == nil && xml.Unmarshal(text, &page) != nil {
				return finalError{fmt.Errorf("%s did not return a list of objects; check that the URL names a bucket", c.base.Host)}
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		past := false
		for _, o := range page.Contents {
			if name, ours := strings.CutPrefix(o.Name, below); ours && strings.HasPrefix(name, prefix) {
				if past = only.Before != "" && name >= only.Before; only.Has(name) {
					all = append(all, Object{name, o.Size})
				}
			}
		}
		if !page.IsTruncated || past || only.Enough(all) {
			return all, nil
		}
		if seen[page.NextContinuationToken] {
			return nil, fmt.Errorf("%s returned an incomplete list of objects, and no token for its next page", c.base.Host)
		}
		seen[page.NextContinuationToken] = true
		query.Del("start-after")
		query.Set("continuation-token", page.NextContinuationToken)
	}
}
