package archive

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"github.com/klauspost/compress/zstd"

	"quorate.dev/quorate/internal/backup/store"
)

const (
	// partSize is how much plain content goes into one part. A writer holds one part in memory.
	partSize = 8 << 20
	// segmentPartSize is smaller, because the recorder runs all the time and has less memory.
	segmentPartSize = 1 << 20
	window          = 1 << 20
)

// Writer writes archives. It only ever calls the store's Put, and cannot read what it wrote.
type Writer struct {
	Store      store.Store
	Recipients []string // public keys: age1…, ssh-ed25519 … or ssh-rsa …
	Signer     Signer

	// Resume, unless it is the zero value, is how far an earlier Write of the same manifest and content has come.
	Resume Checkpoint
	// Stored, if not nil, is called after each part. If it fails, so does Write, because resuming from an earlier checkpoint would
	// overwrite the parts of a complete archive.
	Stored func(Checkpoint) error
}

// Checkpoint describes an archive that has some of its parts. Each part is compressed and encrypted on its own.
type Checkpoint struct {
	Name  string `json:"name"`
	Size  int64  `json:"size"` // of the content in those parts
	Parts []Part `json:"parts"`
}

// ParseRecipients parses public keys, and checks that they can be used together. Its errors do not quote them, in case one is private.
func ParseRecipients(keys []string) (all []age.Recipient, err error) {
	for i, key := range keys {
		var r age.Recipient
		switch key = strings.TrimSpace(key); {
		case strings.HasPrefix(key, "ssh-"):
			r, err = agessh.ParseRecipient(key)
		case strings.HasPrefix(key, "age1pq1"):
			r, err = age.ParseHybridRecipient(key)
		default:
			r, err = age.ParseX25519Recipient(key)
		}
		if err != nil {
			return nil, fmt.Errorf("recipient %d is not a public key; expected age1…, ssh-ed25519 … or ssh-rsa …", i+1)
		}
		all = append(all, r)
	}
	_, err = age.Encrypt(io.Discard, all...)
	return all, err
}

// Write stores content as a new archive, and returns the completed manifest. After an error, there may be parts without a manifest,
// which readers ignore.
func (w Writer) Write(ctx context.Context, m Manifest, content io.Reader) (Manifest, error) {
	recipients, err := ParseRecipients(w.Recipients)
	if err != nil {
		return m, err
	}
	chain, err := w.Signer.chain(m.Kind)
	if err != nil {
		return m, err
	}
	if m.Kind == Segment && m.Timeline == "" {
		m.Timeline = fmt.Sprintf("%x", m.EtcdClusterID)
	}
	var random [4]byte
	rand.Read(random[:])
	m.Format, m.Name, m.Time, m.Recipients, m.Size, m.Parts = Format, m.name(hex.EncodeToString(random[:])), m.Time.UTC(), w.Recipients, 0, nil
	if w.Resume.Name != "" {
		m.Name = w.Resume.Name
		m.Size = w.Resume.Size
		m.Parts = slices.Clone(w.Resume.Parts)
		if _, err := io.CopyN(io.Discard, content, m.Size); err != nil {
			return m, fmt.Errorf("continue %s: %w", m.Name, err)
		}
	}
	switch {
	case !m.named() || m.Time.IsZero():
		return m, fmt.Errorf("%q is not a valid name for a backup", m.Name)
	case m.Kind == Keys && len(Hashes([]byte(m.EtcdCA))) == 0:
		return m, errors.New("a backup of the keys needs the certificate of etcd's CA")
	case m.Kind != Keys && (m.EtcdClusterID == 0 || m.Revision == 0):
		return m, fmt.Errorf("a %s needs etcd's cluster ID and a revision", m.Kind)
	}
	if err := w.writeParts(ctx, &m, recipients, bufio.NewReader(content)); err != nil {
		return m, err
	}
	text, err := w.Signer.seal(m, chain)
	if err != nil {
		return m, fmt.Errorf("sign %s: %w", m.Name, err)
	}
	return m, w.Store.Put(ctx, m.Name+ManifestSuffix, text)
}

func (w Writer) writeParts(ctx context.Context, m *Manifest, recipients []age.Recipient, content *bufio.Reader) error {
	compressor, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true), zstd.WithZeroFrames(true))
	if err != nil {
		return err
	}
	var part bytes.Buffer
	size := partSize
	if m.Kind == Segment {
		size = segmentPartSize
	}
	if m.Kind != Keys { // those are small; growing by doubling would take twice the memory
		part.Grow(size + size/64)
	}
	for {
		if _, err := content.Peek(1); errors.Is(err, io.EOF) && len(m.Parts) > 0 {
			return nil
		} else if err != nil && !errors.Is(err, io.EOF) {
			return err
		}

		part.Reset()
		encrypter, err := age.Encrypt(&part, recipients...)
		if err != nil {
			return err
		}
		compressor.Reset(encrypter)
		n, err := io.Copy(compressor, io.LimitReader(content, int64(size)))
		if err = errors.Join(err, compressor.Close(), encrypter.Close()); err != nil {
			return err
		}
		if err := w.Store.Put(ctx, m.PartName(len(m.Parts)), part.Bytes()); err != nil {
			return err
		}
		m.Size += n
		m.Parts = append(m.Parts, Part{int64(part.Len()), digest(part.Bytes())})
		if w.Stored == nil {
			continue
		}
		if err := w.Stored(Checkpoint{Name: m.Name, Size: m.Size, Parts: slices.Clone(m.Parts)}); err != nil {
			return err
		}
	}
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
