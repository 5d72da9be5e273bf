package etcd

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
)

// WAL record types (etcd: server/storage/wal/wal.go).
const (
	walMetadata = 1
	walEntry    = 2
	walState    = 3
	walCRC      = 4
)

// Position is the end of a member's WAL. Term and Index identify the last entry that the member knew to be committed;
// --force-new-cluster discards later ones (etcd: bootstrappedWAL.CommitedEntries).
type Position struct {
	Term  uint64
	Index uint64
	Last  uint64 // index of the last entry, committed or not
}

// Before reports whether less can be recovered from p than from o. It compares the Raft term of the last committed entry, then its
// index, then the uncommitted entries.
func (p Position) Before(o Position) bool {
	return cmp.Or(cmp.Compare(p.Term, o.Term), cmp.Compare(p.Index, o.Index), cmp.Compare(p.Last, o.Last)) < 0
}

var (
	errNoLog    = errors.New("it does not start like an etcd WAL")
	errLogCut   = errors.New("the etcd WAL is truncated")
	errLogWrong = errors.New("a WAL record cannot be read")
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
)

// maxRecord limits the size of a record. It exceeds etcd's largest request.
const maxRecord = 64 << 20

// walRecord is one record (walpb.Record).
type walRecord struct {
	kind uint64
	crc  uint32
	data []byte
}

// nextRecord reads a record. It returns io.EOF at the end of the file, or of its written part.
func nextRecord(r io.Reader) (rec walRecord, err error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return rec, io.EOF
	}
	// The low 56 bits are the record's length; the high ones count its padding.
	frame := binary.LittleEndian.Uint64(head[:])
	n, pad := frame&(1<<56-1), uint64(0)
	if frame>>63 == 1 {
		pad = frame >> 56 & 7
	}
	switch {
	case frame == 0:
		return rec, io.EOF
	case n+pad > maxRecord:
		return rec, errLogWrong
	}
	b := make([]byte, n+pad)
	if _, err := io.ReadFull(r, b); err != nil {
		return rec, errLogCut
	}
	err = fields(b[:n], func(number protowire.Number, v uint64, data []byte) {
		switch number {
		case 1:
			rec.kind = v
		case 2:
			rec.crc = uint32(v)
		case 3:
			rec.data = data
		}
	})
	return rec, err
}

// ReadPosition parses a member's last WAL file; each file starts with the state at its creation. A torn tail, as after a power
// failure, is not an error, but a WAL without any state is.
func ReadPosition(r io.Reader) (Position, error) {
	var p Position
	var commit, term, first, sum uint64
	var terms []uint64 // of the entries from first on
	for known := false; ; known = true {
		rec, err := nextRecord(r)
		if err != nil && !known {
			return p, errNoLog
		}
		if rec.kind == walCRC {
			sum = uint64(rec.crc)
			continue
		}
		sum = uint64(crc32.Update(uint32(sum), castagnoli, rec.data))
		if err != nil || uint32(sum) != rec.crc {
			break
		}
		n, err := numbers(rec.data)
		if err != nil {
			return p, err
		}
		switch rec.kind {
		case walState: // raftpb.HardState: term, vote, commit
			term, commit = n[1], n[3]
		case walEntry: // raftpb.Entry: type, term, index
			if len(terms) == 0 || n[3] < first {
				first, terms = n[3], nil
			}
			// An entry with an earlier index replaces that entry and all later ones.
			terms = append(terms[:min(n[3]-first, uint64(len(terms)))], n[2])
		}
	}
	if commit == 0 {
		return p, errors.New("the WAL holds no state")
	}
	p = Position{Term: term, Index: commit, Last: commit}
	if len(terms) > 0 {
		// The entry may be in the previous file. Within one cluster, the index alone then gives the same order.
		p.Term = terms[0]
		if commit >= first {
			p.Term = terms[min(commit-first, uint64(len(terms))-1)]
		}
		p.Last = max(commit, first+uint64(len(terms))-1)
	}
	return p, nil
}

// Identity reads the cluster and member IDs from the start of any WAL file, which works for a stopped member. Each file starts
// with a checksum record and a metadata record (etcd: server/storage/wal/wal.go, saveCrc and cut; walpb.Record,
// etcdserverpb.Metadata).
func Identity(r io.Reader) (member, cluster uint64, err error) {
	for range 2 {
		rec, err := nextRecord(r)
		if err != nil {
			return 0, 0, errNoLog
		}
		if rec.kind != walMetadata {
			continue
		}
		n, err := numbers(rec.data)
		if err == nil && n[2] == 0 {
			err = errors.New("the WAL has no cluster ID")
		}
		return n[1], n[2], err
	}
	return 0, 0, errNoLog
}

// numbers returns the varint fields 1 to 3 of a message.
func numbers(b []byte) (n [4]uint64, err error) {
	err = fields(b, func(number protowire.Number, v uint64, data []byte) {
		if data == nil && number < 4 {
			n[number] = v
		}
	})
	return n, err
}

// fields iterates over the varint and length-delimited fields of a protobuf message.
func fields(b []byte, each func(number protowire.Number, v uint64, data []byte)) error {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return errLogWrong
		}
		b = b[n:]
		var v uint64
		var data []byte
		switch kind {
		case protowire.VarintType:
			v, n = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			data, n = protowire.ConsumeBytes(b)
		default:
			return errLogWrong
		}
		if n < 0 {
			return errLogWrong
		}
		b = b[n:]
		each(number, v, data)
	}
	return nil
}
