package s3

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
)

// multipartSize allows for objects of 156 GiB, since S3 takes 10,000 parts.
const multipartSize = 16 << 20

// Multipart is the state of an upload in parts. The zero value begins a new one.
type Multipart struct {
	ID    string   `json:"id,omitempty"`
	ETags []string `json:"etags,omitempty"` // of the parts so far
}

// PutInParts is like Put, but continues the upload in state. It calls save whenever it has changed that.
func PutInParts(ctx context.Context, cfg Config, file string, state *Multipart, save func() error) error {
	c, err := New(cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}

	err = c.putParts(ctx, f, info.Size(), state, save)
	if status, is := errors.AsType[*StatusError](err); is && (status.Code == "NoSuchUpload" || status.Code == "InvalidPart") {
		*state = Multipart{} // a lifecycle rule has removed it
		return errors.Join(err, save())
	}
	return err
}

func (c *Client) putParts(ctx context.Context, content io.ReaderAt, size int64, state *Multipart, save func() error) error {
	if state.ID == "" {
		var begun struct {
			UploadID string `xml:"UploadId"`
		}
		if err := c.post(ctx, url.Values{"uploads": {""}}, nil, &begun); err != nil {
			return err
		}
		if begun.UploadID == "" {
			return fmt.Errorf("%s did not begin a multipart upload", c.base.Host)
		}
		state.ID = begun.UploadID
		if err := save(); err != nil {
			return err
		}
	}

	for offset := int64(len(state.ETags)) * multipartSize; offset < size; offset += multipartSize {
		query := url.Values{"uploadId": {state.ID}, "partNumber": {strconv.Itoa(len(state.ETags) + 1)}}
		part := request{method: http.MethodPut, path: c.base.Path, query: query, body: io.NewSectionReader(content, offset, multipartSize)}
		err := c.do(ctx, part, func(r *http.Response) error {
			state.ETags = append(state.ETags, r.Header.Get("ETag"))
			return nil
		})
		if err != nil {
			return err
		}
		if err := save(); err != nil {
			return err
		}
	}
	return c.complete(ctx, *state)
}

func (c *Client) complete(ctx context.Context, state Multipart) error {
	type part struct {
		PartNumber int
		ETag       string
	}
	var list struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []part
	}
	for i, tag := range state.ETags {
		list.Part = append(list.Part, part{i + 1, tag})
	}
	body, err := xml.Marshal(list)
	if err != nil {
		return err
	}

	var result struct{ ETag, Code string }
	if err := c.post(ctx, url.Values{"uploadId": {state.ID}}, bytes.NewReader(body), &result); err != nil {
		return err
	}
	if result.ETag == "" { // the status is sent before the outcome is known
		return &StatusError{Host: c.base.Host, Status: http.StatusOK, Code: result.Code}
	}
	return nil
}

func (c *Client) post(ctx context.Context, query url.Values, body io.ReaderAt, result any) error {
	return c.do(ctx, request{method: http.MethodPost, path: c.base.Path, query: query, body: body}, func(r *http.Response) error {
		return xml.NewDecoder(io.LimitReader(r.Body, 1<<20)).Decode(result)
	})
}
