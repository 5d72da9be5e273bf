package artifact

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/localfile"
)

// Key holds all inputs that determine the output of a build or download.
type Key struct {
	Source    string `json:"source"` // modules | upstream
	Component string `json:"component"`
	Version   string `json:"version"`
	Arch      string `json:"arch"`
	Toolchain string `json:"toolchain,omitempty"` // go1.26.8; empty for downloads
	Recipe    string `json:"recipe"`              // identifies how it is built or downloaded
}

// id returns a readable file name that is unique to the key.
func (k Key) id() string {
	sum := sha256.Sum256([]byte(strings.Join([]string{k.Source, k.Component, k.Version, k.Arch, k.Toolchain, k.Recipe}, "\n")))
	return fmt.Sprintf("%s-%s-%s-%s-%s", k.Source, k.Component, k.Version, k.Arch, hex.EncodeToString(sum[:6]))
}

// lockName returns a name that is shared by all keys that use the same work directory.
func (k Key) lockName() string {
	return fmt.Sprintf("%s-%s-%s-%s", k.Source, k.Component, k.Version, k.Arch)
}

// Entry is the index entry for one key.
type Entry struct {
	Key
	Files map[string]Record `json:"files"`
}

// Record is one file of an entry.
type Record struct {
	SHA256 string `json:"sha256"`
	Size   int64  `json:"size"`
	// From is the SHA-256 of the download that contained the file.
	From string `json:"from,omitempty"`
	// Images are the digests of the manifests in an image set, by the images' names.
	Images map[string]string `json:"images,omitempty"`
	// NFT is the version of nft in the set's kube-proxy image, if nft was copied from the machine that built the set.
	NFT string `json:"nft,omitempty"`
	ProxyTools
	Format int       `json:"format,omitempty"` // the imageFormat of an image set; absent means 1
	Made   time.Time `json:"made"`
	// Seconds is how long it took to produce this file and those produced with it.
	Seconds float64 `json:"seconds"`
}

// file returns the File in s for a record.
func (s *Store) file(name string, r Record) File {
	return File{Name: name, Blob: host.Blob{Path: s.path(name, r.SHA256), SHA256: r.SHA256, Size: r.Size, Mode: uint32(modeOf(name))}}
}

func (s *Store) entryPath(key Key) string {
	return filepath.Join(s.root, "index", key.id()+".json")
}

// lookup splits names into the files that the store has intact under key, and the missing ones. A modified file is set aside and
// reported, and counts as missing.
func (s *Store) lookup(key Key, names []string, tell telling) (have map[string]File, missing []string, err error) {
	return s.lookupOf(key, names, tell, func(string, Record) bool { return true })
}

// lookupOf is like lookup, but considers only the records that serves accepts.
func (s *Store) lookupOf(key Key, names []string, tell telling, serves func(string, Record) bool) (map[string]File, []string, error) {
	e, err := s.readEntry(s.entryPath(key))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	defer s.verified.save()
	have, missing := map[string]File{}, []string(nil)
	for _, n := range names {
		r, ok := e.Files[n]
		f := s.file(n, r)
		switch {
		case !ok || !serves(n, r) || !s.present(f):
			missing = append(missing, n)
		case s.verified.holds(f):
			have[n] = f
		default:
			missing = append(missing, n)
			at, err := s.setAside(f)
			if err != nil {
				return nil, nil, err
			}
			tell("damaged", fmt.Sprintf("%s was modified in the store; the modified file is saved as %s, and a fresh copy replaces it", n, at), 0, 0)
		}
	}
	return have, missing, nil
}

// origin holds the fields of a Record that say where its file came from.
type origin struct {
	from   string            // SHA-256 of the download
	images map[string]string // digests of an image set's manifests, by name
	nft    string
	tools  ProxyTools
	format int
}

// record adds files to the entry of key. The caller holds the component's lock.
func (s *Store) record(key Key, took time.Duration, of origin, files ...File) error {
	e, err := s.readEntry(s.entryPath(key))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	e.Key = key
	if e.Files == nil {
		e.Files = map[string]Record{}
	}
	for _, f := range files {
		e.Files[f.Name] = Record{SHA256: f.SHA256, Size: f.Size, From: of.from, Images: of.images, NFT: of.nft, Format: of.format,
			ProxyTools: of.tools, Made: time.Now().UTC().Truncate(time.Second), Seconds: took.Round(100 * time.Millisecond).Seconds()}
	}
	return s.writeEntry(e)
}

func (s *Store) writeEntry(e Entry) error {
	data, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		return fmt.Errorf("write index of %s: %w", e.Component, err)
	}
	return localfile.Replace(s.entryPath(e.Key), append(data, '\n'), 0o600)
}

// readEntry reads one index file. An unparsable one counts as absent: the index is only a cache, and redoing the work repairs it.
func (s *Store) readEntry(path string) (Entry, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Entry{}, fmt.Errorf("read index: %w", err)
	}
	var e Entry
	if json.Unmarshal(data, &e) != nil {
		return Entry{}, fmt.Errorf("parse %s: %w", path, fs.ErrNotExist)
	}
	return e, nil
}
