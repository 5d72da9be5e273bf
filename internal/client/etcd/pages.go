package etcd

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
)

// This file reads bbolt's file format. bbolt itself is not safe on a damaged file: it panics in goroutines of its own, faults on
// a truncated memory map, and follows cycles of pages forever.

const (
	boltMagic, boltVersion             = 0xED0CDAED, 2
	pageHeader, element, bucketHeader  = 16, 16, 16 // sizes in bytes
	branchPage, leafPage, freelistPage = 0x01, 0x02, 0x10
	noFreelist                         = 1<<64 - 1
	maxDepth                           = 64
)

var le = binary.LittleEndian

// DamagedError means that a snapshot or database was read, and is not intact.
type DamagedError string

func (e DamagedError) Error() string { return string(e) }

func damaged(format string, args ...any) error { return DamagedError(fmt.Sprintf(format, args...)) }

func badPage(id uint64, what string) error {
	return damaged("its database is damaged: page %d %s", id, what)
}

// IsDatabase reports whether the first bytes of a file are those of a bbolt database, such as a snapshot.
func IsDatabase(head []byte) bool {
	return len(head) >= pageHeader+4 && le.Uint32(head[pageHeader:]) == boltMagic
}

// pages is a bbolt file as of its last transaction.
type pages struct {
	file                        io.ReaderAt
	size, count, root, freelist uint64
}

// readPages reads the two meta pages of a file of n bytes.
func readPages(file io.ReaderAt, n int64) (p pages, err error) {
	var newest uint64
	for i := range uint64(2) {
		page := make([]byte, pageHeader+64)
		if _, err := file.ReadAt(page, int64(i*p.size)); err == io.EOF {
			return p, damaged("it has only %d bytes: it is truncated", n)
		} else if err != nil {
			return p, err
		}
		if i == 0 && !IsDatabase(page) {
			return p, damaged("it is not an etcd database, or its first page is damaged")
		}
		meta, sum := page[pageHeader:], fnv.New64a()
		sum.Write(meta[:56])
		size := uint64(le.Uint32(meta[8:]))
		if le.Uint64(page) != i || le.Uint64(meta[56:]) != sum.Sum64() || le.Uint32(meta[4:]) != boltVersion || size < 512 {
			return p, badPage(i, "is not a valid meta page")
		}
		if tx := le.Uint64(meta[48:]); i == 0 || tx > newest {
			newest, p = tx, pages{file: file, size: size, root: le.Uint64(meta[16:]), freelist: le.Uint64(meta[32:]), count: le.Uint64(meta[40:])}
		}
	}
	if p.count > uint64(n)/p.size {
		return p, damaged("it should have %d bytes but has %d: it is truncated", p.count*p.size, n)
	}
	return p, nil
}

// walker visits each page at most once.
type walker struct {
	pages
	seen []bool
}

func (p pages) walker() *walker { return &walker{p, make([]bool, p.count)} }

// claim marks a page as used.
func (w *walker) claim(id uint64) error {
	switch {
	case id < 2 || id >= w.count:
		return badPage(id, "is referenced but does not exist")
	case w.seen[id]:
		return badPage(id, "is referenced twice")
	}
	w.seen[id] = true
	return nil
}

// read returns a page with its overflow pages.
func (w *walker) read(id uint64) ([]byte, error) {
	if err := w.claim(id); err != nil {
		return nil, err
	}
	page := make([]byte, w.size)
	if _, err := w.file.ReadAt(page, int64(id*w.size)); err != nil {
		return nil, err
	}
	if le.Uint64(page) != id {
		return nil, badPage(id, "has a wrong header")
	}
	more := uint64(le.Uint32(page[12:]))
	for i := range more {
		if err := w.claim(id + 1 + i); err != nil {
			return nil, err
		}
	}
	page = append(page, make([]byte, more*w.size)...)
	_, err := w.file.ReadAt(page[w.size:], int64((id+1)*w.size))
	return page, err
}

// visitor receives the entries of a bucket in the order of their keys.
type visitor func(key, value []byte, isBucket bool) error

// bucket visits a bucket, given its entry in the parent. A small bucket is stored in that entry.
func (w *walker) bucket(entry []byte, visit visitor) error {
	switch {
	case len(entry) >= bucketHeader && le.Uint64(entry) != 0:
		return w.tree(le.Uint64(entry), nil, nil, 0, visit)
	case len(entry) < bucketHeader+pageHeader || le.Uint16(entry[bucketHeader+8:]) != leafPage:
		return badPage(w.root, "leads to an invalid bucket")
	}
	return w.entries(w.root, entry[bucketHeader:], nil, nil, 0, visit)
}

// tree visits the entries under a page, whose keys must be at least low and below high; nil is no limit.
func (w *walker) tree(id uint64, low, high []byte, depth int, visit visitor) error {
	page, err := w.read(id)
	if err != nil {
		return err
	}
	return w.entries(id, page, low, high, depth, visit)
}

func (w *walker) entries(id uint64, page, low, high []byte, depth int, visit visitor) error {
	kind, n := le.Uint16(page[8:]), int(le.Uint16(page[10:]))
	if kind != branchPage && kind != leafPage || n == 0 && (kind == branchPage || depth > 0) || depth > maxDepth ||
		pageHeader+n*element > len(page) {
		return badPage(id, "has a wrong header")
	}
	keys, values := make([][]byte, n+1), make([][]byte, n)
	end := uint64(pageHeader + n*element) // keys and values follow the elements without gaps
	for i := range n {
		at := pageHeader + i*element
		e, valueSize := page[at:], uint64(0)
		if kind == leafPage {
			e, valueSize = e[4:], uint64(le.Uint32(e[12:]))
		}
		key := uint64(at) + uint64(le.Uint32(e))
		value := key + uint64(le.Uint32(e[4:]))
		if key != end || value == key || value+valueSize > uint64(len(page)) {
			return badPage(id, "has an invalid entry")
		}
		end = value + valueSize
		keys[i], values[i] = page[key:value], page[value:end]
		if bytes.Compare(keys[i], low) < 0 || high != nil && bytes.Compare(keys[i], high) >= 0 ||
			i > 0 && bytes.Compare(keys[i], keys[i-1]) <= 0 {
			return badPage(id, "has keys out of order")
		}
	}
	keys[n] = high
	for i := range n {
		var err error
		if e := page[pageHeader+i*element:]; kind == leafPage {
			err = visit(keys[i], values[i], le.Uint32(e)&1 != 0)
		} else {
			err = w.tree(le.Uint64(e[8:]), keys[i], keys[i+1], depth+1, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// free checks that no page that was visited is on the freelist. etcd usually stores none.
func (w *walker) free() error {
	if w.freelist == noFreelist {
		return nil
	}
	page, err := w.read(w.freelist)
	if err != nil {
		return err
	}
	n, ids := uint64(le.Uint16(page[10:])), page[pageHeader:]
	if n == 0xFFFF {
		n, ids = le.Uint64(ids), ids[8:]
	}
	if le.Uint16(page[8:]) != freelistPage || n > uint64(len(ids)/8) {
		return badPage(w.freelist, "is not a valid freelist")
	}
	for i := range n {
		if err := w.claim(le.Uint64(ids[8*i:])); err != nil {
			return err
		}
	}
	return nil
}
