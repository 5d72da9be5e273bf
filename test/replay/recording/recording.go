// Package recording records what a cluster's hosts, API servers and etcd members respond to quorate's read-only commands, and replays that
// to the same commands without a lab. A recording holds no private key.
package recording

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"

	"quorate.dev/quorate/internal/util/lists"
)

// Recording is one cluster in one state.
type Recording struct {
	At        time.Time
	File      string   // the cluster file
	Commands  []string // quorate's arguments, in which cluster.yaml stands for that file
	OwnIndex  string   // the artifact store's entry for the quorate-lb that the hosts have
	Exchanges []Exchange

	mu      sync.Mutex
	live    *source  // nil in a replay
	keys    keyring  // the cluster's while recording, and the stand-ins in a replay
	missing []string // the requests of the current command that were not recorded
}

// Request identifies a script, a file, a connection or an HTTP request.
type Request struct {
	Host   string // its address
	Name   string
	Args   string `json:",omitempty"`
	Digest string `json:",omitempty"` // of the script or the body
}

// Exchange is a request and its response.
type Exchange struct {
	Request
	Sections        []Data      `json:",omitempty"` // a script's output: names and contents in turn
	Body            Data        `json:",omitempty"`
	Code            int         `json:",omitempty"` // the exit status or the HTTP status
	Header, Trailer http.Header `json:",omitempty"`
	Error           *Failure    `json:",omitempty"`
}

// Data is stored as text if it is valid UTF-8, so that it stays readable and compresses well.
type Data string

type binary struct{ Bytes []byte }

// MarshalJSON implements json.Marshaler.
func (d Data) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(d)) {
		return json.Marshal(string(d))
	}
	return json.Marshal(binary{[]byte(d)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *Data) UnmarshalJSON(text []byte) error {
	if !bytes.HasPrefix(text, []byte("{")) {
		return json.Unmarshal(text, (*string)(d))
	}
	var b binary
	err := json.Unmarshal(text, &b)
	*d = Data(b.Bytes)
	return err
}

// respond returns the response to a request. While recording, it calls ask unless it has the response already.
func (r *Recording) respond(to Request, ask func() Exchange) Exchange {
	if e, found := r.find(to); found {
		return e
	}

	e := Exchange{Error: &Failure{Message: "not recorded"}}
	if r.live != nil {
		e = ask()
	}
	e.Request = to

	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.live == nil:
		r.missing = lists.Add(r.missing, fmt.Sprintf("%s: %s", to.Host, to.Name))
	case e.Error == nil || !e.Error.canceled:
		r.Exchanges = append(r.Exchanges, e)
		e.rewrite(r.keys.collect)
	}
	return e
}

// find returns the exchange for a request. A replay settles for the latest one with another digest, or else with other arguments too, so
// that editing a script does not outdate the recordings.
func (r *Recording) find(want Request) (best Exchange, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range slices.Backward(r.Exchanges) {
		switch {
		case e.Request == want:
			return e, true
		case r.live != nil, e.Host != want.Host, e.Name != want.Name:
		case !found, e.Args == want.Args && best.Args != want.Args:
			best = e
			found = true
		}
	}
	return best, found
}

// rewrite returns the exchange with its text changed. Binary responses stay as they are, because they encode lengths.
func (e Exchange) rewrite(change func(string) string) Exchange {
	e.Sections = lists.Map(e.Sections, func(d Data) Data { return Data(change(string(d))) })
	if e.Header.Get("Content-Type") != "application/grpc" && utf8.ValidString(string(e.Body)) {
		e.Body = Data(change(string(e.Body)))
	}
	return e
}

func (r *Recording) rewrite(change func(string) string) {
	r.Exchanges = lists.Map(r.Exchanges, func(e Exchange) Exchange { return e.rewrite(change) })
}

func (r *Recording) write(path string) error {
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	if anyPrivateKey.Match(text) {
		return fmt.Errorf("%s would hold a private key", path)
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	return os.WriteFile(path, encoder.EncodeAll(text, nil), 0o644)
}

func read(path string) (*Recording, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	text, err := zstd.NewReader(file)
	if err != nil {
		return nil, err
	}
	defer text.Close()

	r := &Recording{}
	return r, json.NewDecoder(text).Decode(r)
}
