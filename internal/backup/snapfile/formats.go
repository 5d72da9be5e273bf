package snapfile

import (
	"bytes"
	"compress/bzip2"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"quorate.dev/quorate/internal/client/etcd"
)

// headSize is how many bytes tell a file's format.
const headSize = 512

// Names of the formats that are neither compression nor refused.
const database, tarArchive, zipArchive = "database", "tar", "zip"

// format is a kind of file. The zero value is an unknown one.
type format struct {
	name       string
	offset     int
	magic      string
	decompress func(io.Reader) (io.ReadCloser, error)
	advice     string // how to unpack a format that quorate does not read
}

var formats = []format{
	{name: tarArchive, offset: 257, magic: "ustar"}, // first, because a tar archive starts with any file's name
	{name: zipArchive, magic: "PK\x03\x04"},
	{name: "gzip", magic: "\x1f\x8b\x08", decompress: gunzip},
	{name: "zstd", magic: "\x28\xb5\x2f\xfd", decompress: unzstd},
	{name: "zstd", offset: 1, magic: "\x2a\x4d\x18", decompress: unzstd}, // pzstd starts with a skippable frame
	{name: "bzip2", magic: "BZh", decompress: func(r io.Reader) (io.ReadCloser, error) { return io.NopCloser(bzip2.NewReader(r)), nil }},
	{name: "xz", magic: "\xfd7zXZ\x00", decompress: func(r io.Reader) (io.ReadCloser, error) {
		out, err := xz.ReaderConfig{DictCap: 1536 << 20}.NewReader(r) // the largest dictionary that xz can use
		return io.NopCloser(out), err
	}},
	{name: "lz4", magic: "\x04\x22\x4d\x18", advice: "unpack it with lz4 -d"},
	{name: "7z", magic: "7z\xbc\xaf\x27\x1c", advice: "unpack it with 7z x"},
	{name: "age", magic: "age-encryption.org/", advice: "decrypt it with age -d"},
	{name: "age", magic: "-----BEGIN AGE ENCRYPTED", advice: "decrypt it with age -d"},
	{name: "OpenPGP", magic: "-----BEGIN PGP MESSAGE", advice: "decrypt it with gpg -d"},
	{name: "OpenPGP", magic: "\x8c\x0d\x04", advice: "decrypt it with gpg -d"},
	{name: "OpenSSL", magic: "Salted__", advice: "decrypt it with openssl enc -d"},
}

func gunzip(r io.Reader) (io.ReadCloser, error) {
	out, err := gzip.NewReader(r)
	return padded{out}, err
}

// padded ignores what follows the last gzip stream, as gzip does. BSD tar pads its output with zeros.
type padded struct{ io.ReadCloser }

func (p padded) Read(b []byte) (int, error) {
	n, err := p.ReadCloser.Read(b)
	if errors.Is(err, gzip.ErrHeader) {
		err = io.EOF
	}
	return n, err
}

func unzstd(r io.Reader) (io.ReadCloser, error) {
	d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	return d.IOReadCloser(), nil
}

func formatOf(head []byte) format {
	if etcd.IsDatabase(head) && head[0] == 0 { // otherwise it is stored uncompressed in another format
		return format{name: database}
	}
	for _, f := range formats {
		if len(head) > f.offset && bytes.HasPrefix(head[f.offset:], []byte(f.magic)) {
			return f
		}
	}
	return format{}
}
