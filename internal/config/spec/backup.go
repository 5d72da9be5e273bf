package spec

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
)

// Backup configures complete, encrypted backups outside the cluster: every scheduled snapshot, the cluster's keys and
// configuration, and the recorded history.
type Backup struct {
	// The public keys that backups are encrypted to: age keys (age1…) or SSH keys. Any one of their private keys can restore.
	Recipients []string `json:"recipients"`
	// S3-compatible storage that receives the backups.
	S3 *S3 `json:"s3,omitempty"`
	// Instead of s3: an existing directory on the control plane nodes and etcd hosts, where shared storage is mounted.
	Directory string `json:"directory,omitempty"`
}

// History configures the recording of every change to etcd, for point-in-time recovery and undo.
type History struct {
	// How many hours of history each etcd host retains.
	Hours int `json:"hours,omitempty" default:"24"`
	// The most disk space that the history may take on each etcd host, in MiB. The oldest changes are deleted first.
	MaxMiB int `json:"maxMiB,omitempty" default:"1024"`
}

// Backup is nil unless complete backups are configured.
func (s Spec) Backup() *Backup {
	if s.Keep == nil {
		return nil
	}
	return s.Keep.Backup
}

// BackupBucket is nil unless complete backups go to S3.
func (s Spec) BackupBucket() *S3 {
	if s.Backup() == nil {
		return nil
	}
	return s.Keep.Backup.S3
}

// History is nil unless changes to etcd are recorded.
func (s Spec) History() *History {
	if s.Keep == nil {
		return nil
	}
	return s.Keep.History
}

// Location is the URL or the directory that receives the backups.
func (b Backup) Location() string {
	if b.S3 != nil {
		return strings.TrimSuffix(b.S3.URL, "/")
	}
	return b.Directory
}

// withFiles returns a copy in which each file of the operator's machine has the path that f returns for it.
func (k *Keep) withFiles(f func(string) string) *Keep {
	if k == nil {
		return nil
	}
	bucket := func(to *S3) *S3 {
		if to != nil {
			to = new(*to)
			to.CredentialsFile, to.CAFile = f(to.CredentialsFile), f(to.CAFile)
		}
		return to
	}
	out := *k
	out.Snapshots.S3 = bucket(k.Snapshots.S3)
	if k.Backup != nil {
		out.Backup = new(*k.Backup)
		out.Backup.S3 = bucket(k.Backup.S3)
	}
	return &out
}

func baseName(path string) string {
	if path == "" {
		return ""
	}
	return filepath.Base(path)
}

// privateKey matches age and PEM private keys, which no message may repeat.
var privateKey = regexp.MustCompile(`(?i)AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY-----`)

func validateBackup(r *report, b *Backup) {
	const at = "spec.keep.backup"
	switch {
	case b.S3 == nil && b.Directory == "":
		r.bad(at, "s3 or directory", "no location is set")
	case b.S3 != nil && b.Directory != "":
		r.bad(at+".directory", "either s3 or directory", "backups have one location")
	case b.S3 != nil:
		validateBucket(r, at+".s3", b.S3)
	default:
		validateDirectory(r, at+".directory", b.Directory)
	}
	if len(b.Recipients) == 0 {
		r.bad(at+".recipients", "at least one public key, such as age1…", "missing")
	}
	for i, key := range b.Recipients {
		validateRecipient(r, fmt.Sprintf("%s.recipients[%d]", at, i), key)
		if postQuantum(key) != postQuantum(b.Recipients[0]) {
			r.bad(at+".recipients", "keys of one kind", "age cannot encrypt to both post-quantum and other keys")
		}
	}
}

func postQuantum(recipient string) bool { return strings.HasPrefix(recipient, "age1pq1") }

// validateRecipient never shows the value, which may be a secret that was pasted by mistake.
func validateRecipient(r *report, at, key string) {
	if privateKey.MatchString(key) {
		r.note(Issue{Path: at, Problem: "this is a private key, which must stay outside the cluster",
			Next: "write its public key instead, and make a new pair if this file was shared"})
	} else if !isRecipient(key) {
		r.bad(at, "a line that starts with age1, ssh-ed25519 or ssh-rsa", "it is not a public key, or it is incomplete or mistyped")
	}
}

func isRecipient(key string) bool {
	_, errSSH := agessh.ParseRecipient(key)
	_, errClassic := age.ParseX25519Recipient(key)
	_, errHybrid := age.ParseHybridRecipient(key)
	return errSSH == nil && strings.HasPrefix(key, "ssh-") || errClassic == nil || errHybrid == nil
}

func validateHistory(r *report, k *Keep) {
	const at, leastMiB, mostMiB = "spec.keep.history.", 64, 1 << 20
	h := k.History
	validateCount(r, at+"hours", h.Hours)
	if h.MaxMiB < leastMiB || h.MaxMiB > mostMiB {
		r.bad(at+"maxMiB", fmt.Sprintf("a number from %d to %d", leastMiB, mostMiB), "%d is out of range", h.MaxMiB)
	}
	if h.Hours > 0 && h.Hours < k.Snapshots.EveryHours {
		r.bad(at+"hours", fmt.Sprintf("at least %d, as snapshots.everyHours", k.Snapshots.EveryHours),
			"history is replayed from a snapshot, and the changes since the newest one would not always be on the hosts")
	}
}
