package history

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// A segment is one zstd frame with a checksum. It holds the magic line, and then records: a kind, a length (uvarint) and data.
const (
	magic = "quorate history 1\n"

	startRecord    = 's' // a position in JSON: the one before the first revision
	revisionRecord = 'r' // three varints: the revision, and its earliest and latest time in Unix milliseconds
	eventRecord    = 'e' // the TTL of the key's lease in seconds (varint), and an mvccpb.Event
	endRecord      = 'z' // a position in JSON: the last complete revision

	maxRecord = 256 << 20 // far above any request that etcd accepts
	window    = 1 << 20
)

// position says how far a timeline has been recorded. The recorder resumes from the one at the end of its newest segment.
type position struct {
	Timeline string    `json:"timeline"`
	Revision int64     `json:"revision"`
	Seen     time.Time `json:"seen"`    // Revision had been written by then
	Current  time.Time `json:"current"` // no later revision had been written by then
	// The last change, by which the recorder recognizes its timeline. Checksum is of the value.
	Key      []byte `json:"key,omitempty"`
	Deleted  bool   `json:"deleted,omitempty"`
	Checksum uint32 `json:"checksum,omitempty"`
}

// revision is one etcd transaction, which was committed between earliest and latest.
type revision struct {
	number           int64
	earliest, latest time.Time
	events           []event
}

type event struct {
	ttl  int64  // 0 if the key has no lease, or the lease had expired when the recorder queried it
	data []byte // mvccpb.Event
}

func (e event) decode() (*mvccpb.Event, error) {
	var ev mvccpb.Event
	if err := proto.Unmarshal(e.data, &ev); err != nil {
		return nil, err
	}
	if ev.Kv == nil {
		return nil, errors.New("an event has no key")
	}
	return &ev, nil
}

// encoder writes a segment. After the first error it does nothing, and end returns that error.
type encoder struct {
	zstd *zstd.Encoder
	size int64 // before compression
	err  error
}

func newEncoder() (*encoder, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window), zstd.WithEncoderLevel(zstd.SpeedFastest))
	return &encoder{zstd: z}, err
}

func (e *encoder) start(w io.Writer, at position) {
	e.zstd.Reset(w)
	e.size = 0
	_, e.err = io.WriteString(e.zstd, magic)
	e.position(startRecord, at)
}

func (e *encoder) record(kind byte, head, body []byte) {
	for _, part := range [][]byte{binary.AppendUvarint([]byte{kind}, uint64(len(head)+len(body))), head, body} {
		if e.err == nil {
			_, e.err = e.zstd.Write(part)
			e.size += int64(len(part))
		}
	}
}

func (e *encoder) position(kind byte, at position) {
	text, err := json.Marshal(at)
	e.err = cmp.Or(e.err, err)
	e.record(kind, nil, text)
}

func (e *encoder) revision(number int64, earliest, latest time.Time) {
	e.record(revisionRecord, binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(nil, number), earliest.UnixMilli()),
		latest.UnixMilli()), nil)
}

func (e *encoder) event(ev *mvccpb.Event, ttl int64) {
	data, err := proto.Marshal(ev)
	e.err = cmp.Or(e.err, err)
	e.record(eventRecord, binary.AppendVarint(nil, ttl), data)
}

func (e *encoder) end(at position) error {
	if e.position(endRecord, at); e.err != nil {
		return e.err
	}
	return e.zstd.Close()
}

// decoder reads a segment, and verifies that it holds what its name says.
type decoder struct {
	segment    Segment
	file       io.Closer
	zstd       *zstd.Decoder
	in         *bufio.Reader
	start, end position
	last       int64 // the revision that was read last
	kind       byte  // of the record that is next
	data       []byte
	noEvents   bool // leave them out, because one revision can delete every key
}

func newDecoder(ctx context.Context, s Segment) (*decoder, error) {
	f, err := s.Open(ctx)
	if err != nil {
		return nil, fmt.Errorf("read segment %s: %w", s, err)
	}
	z, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8*window))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	d := &decoder{segment: s, file: f, zstd: z, in: bufio.NewReader(z), last: s.First - 1}
	if err := d.readStart(); err != nil {
		d.close()
		return nil, d.damaged(err)
	}
	return d, nil
}

func (d *decoder) close() {
	d.zstd.Close()
	d.file.Close()
}

// damagedError means that a segment's content is not usable.
type damagedError struct{ error }

func (d *decoder) damaged(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("it is truncated")
	}
	return damagedError{fmt.Errorf("segment %s is unreadable: %w", d.segment, err)}
}

func (d *decoder) readStart() error {
	line := make([]byte, len(magic))
	if _, err := io.ReadFull(d.in, line); err != nil {
		return err
	}
	if string(line) != magic {
		return fmt.Errorf("it starts with %q; if a newer quorate wrote it, use that version", line)
	}
	if err := d.advance(); err != nil {
		return err
	}
	if err := d.position(startRecord, &d.start, d.segment.First-1, d.segment.From); err != nil {
		return err
	}
	return d.advance()
}

func (d *decoder) position(kind byte, into *position, number int64, current time.Time) error {
	if d.kind != kind {
		return fmt.Errorf("it has a record of kind %q where %q belongs", d.kind, kind)
	}
	if err := json.Unmarshal(d.data, into); err != nil {
		return err
	}
	if into.Timeline != d.segment.Timeline || into.Revision != number || !into.Current.Equal(current) {
		return errors.New("its content does not match its name")
	}
	return nil
}

func (d *decoder) advance() (err error) {
	if d.kind, err = d.in.ReadByte(); err != nil {
		return err
	}
	size, err := binary.ReadUvarint(d.in)
	if err != nil {
		return err
	}
	if size > maxRecord {
		return fmt.Errorf("it has a record of %d bytes", size)
	}
	d.data = make([]byte, size)
	_, err = io.ReadFull(d.in, d.data)
	return err
}

// next returns the next revision. After the last, it verifies the end of the file and returns nil.
func (d *decoder) next() (*revision, error) {
	r, err := d.readRevision()
	if err == nil && r != nil && r.number > d.segment.Last { // the watch broke off in the middle of this one
		r = nil
	}
	if err == nil && r == nil {
		err = d.readEnd()
	}
	if err != nil {
		return nil, d.damaged(err)
	}
	return r, nil
}

func (d *decoder) readRevision() (*revision, error) {
	if d.kind != revisionRecord {
		return nil, nil
	}
	var fields [3]int64
	for i := range fields {
		fields[i] = d.varint()
	}
	if d.last++; fields[0] != d.last {
		return nil, fmt.Errorf("it has revision %d where %d belongs", fields[0], d.last)
	}
	r := &revision{number: fields[0], earliest: time.UnixMilli(fields[1]), latest: time.UnixMilli(fields[2])}
	for {
		if err := d.advance(); err != nil || d.kind != eventRecord {
			return r, err
		}
		if ttl := d.varint(); !d.noEvents {
			r.events = append(r.events, event{ttl, d.data})
		}
	}
}

func (d *decoder) varint() int64 {
	value, n := binary.Varint(d.data)
	d.data = d.data[max(n, 0):]
	return value
}

func (d *decoder) readEnd() error {
	if err := d.position(endRecord, &d.end, d.segment.Last, d.segment.To); err != nil {
		return err
	}
	if d.last < d.segment.Last {
		return fmt.Errorf("it ends at revision %d", d.last)
	}
	switch _, err := d.in.ReadByte(); err { // reading to the end verifies zstd's checksum
	case io.EOF:
		return nil
	case nil:
		return errors.New("it has data after its end")
	default:
		return err
	}
}

// scan reads a whole segment, and returns the positions at its start and end. It visits the revisions without their events, and
// they are verified only when it returns without an error.
func scan(ctx context.Context, s Segment, visit func(*revision)) (start, end position, err error) {
	d, err := newDecoder(ctx, s)
	if err != nil {
		return start, end, err
	}
	defer d.close()
	for d.noEvents = true; ; {
		r, err := d.next()
		if r == nil {
			return d.start, d.end, err
		}
		visit(r)
	}
}

// Verify reads a segment, and returns an error if it is damaged or does not hold what its name says.
func (s Segment) Verify(ctx context.Context) error {
	_, _, err := scan(ctx, s, func(*revision) {})
	return err
}
