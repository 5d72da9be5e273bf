// Package revision records who changed which settings of the stored cluster file, and tells whether another file is an older copy.
package revision

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"time"
)

// The limits of the history. Every observation reads it.
const (
	maxRevisions = 30
	maxBytes     = 64 << 10
)

// Source is a copy of the cluster file, as one run of quorate has read it.
type Source struct {
	User     string    `json:"user"`
	Machine  string    `json:"machine"`
	Path     string    `json:"path"`
	Digest   string    `json:"digest"` // of the file as it will be stored once its versions are reached
	Read     time.Time `json:"time"`
	Modified time.Time `json:"-"` // zero if unknown
	Inputs   string    `json:"-"` // see InputsDigest
}

// revision is one change to the stored file.
type revision struct {
	Source
	Stored string   `json:"stored"` // the digest of the stored file afterwards
	Before settings `json:"before"` // the previous values of what it changed; nil if there was no file
}

// Stored is what a cluster stores about its file.
type Stored struct {
	File    []byte
	History string    // "" if a release without it has stored the file
	Written time.Time // according to the API server; zero if unknown
}

// Digest returns a short digest of a file or a value.
func Digest(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text))[:12] }

// revisions returns the history, oldest first, unless it is damaged or describes another file.
func (s Stored) revisions() (all []revision) {
	if json.Unmarshal([]byte(s.History), &all) != nil || len(all) == 0 || all[len(all)-1].Stored != Digest(s.File) {
		return nil
	}
	return all
}

// Record returns the history to store with a new file. The intermediate versions of an upgrade count as one revision.
func (s Stored) Record(file []byte, from Source) string {
	if string(file) == string(s.File) {
		return s.History
	}
	all, before := s.revisions(), settingsOf(s.File)
	if n := len(all) - 1; n >= 0 && all[n].Digest == from.Digest {
		if maps.Copy(before, all[n].Before); all[n].Before == nil {
			before = nil
		}
		all = all[:n]
	}
	r := revision{Source: from, Stored: Digest(file)}
	if len(before) > 0 {
		r.Before = settings{}
		for _, key := range before.differences(settingsOf(file)) {
			r.Before[key] = before[key]
		}
	}
	for all = append(all, r); len(all) > 0; all = all[1:] {
		if text, err := json.Marshal(all); err == nil && len(all) <= maxRevisions && len(text) <= maxBytes {
			return string(text)
		}
	}
	return ""
}
