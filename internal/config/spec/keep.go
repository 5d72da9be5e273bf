package spec

import (
	"path"
	"regexp"
	"strings"
)

// Keep configures the maintenance timer, which runs on every node between applies.
type Keep struct {
	Snapshots Snapshots `json:"snapshots,omitempty"`
	// A directory on the hosts that node_exporter's textfile collector reads; quorate.prom is written there.
	TextfileFolder string `json:"textfileFolder,omitempty"`
}

// Snapshots configures the etcd snapshots that the etcd hosts take in turn.
type Snapshots struct {
	// Hours between snapshots of the cluster.
	EveryHours int `json:"everyHours,omitempty" default:"6"`
	// How many snapshots to keep on each host.
	Count int `json:"count,omitempty" default:"8"`
	// Snapshots older than this many days are deleted, except for the newest one on each host.
	Days int `json:"days,omitempty" default:"30"`
	// The directory on the etcd hosts to save them in; by default next to those of quorate etcd snapshot.
	Folder string `json:"folder,omitempty"`
	// S3-compatible storage that receives a copy of each snapshot.
	S3 *S3 `json:"s3,omitempty"`
}

// S3 is a location in S3-compatible storage.
type S3 struct {
	// The bucket and a prefix in it, such as https://s3.example.com/backups/prod.
	URL string `json:"url"`
	// The region for which requests are signed.
	Region string `json:"region,omitempty" default:"us-east-1"`
	// A file with the lines aws_access_key_id=… and aws_secret_access_key=…. Every etcd host gets the key, so make it
	// write-only.
	CredentialsFile string `json:"credentialsFile"`
}

var bucketURL = regexp.MustCompile(`^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9_][A-Za-z0-9._-]*)*/?$`)

// Bucket is where snapshots are copied to; nil: nowhere.
func (s Spec) Bucket() *S3 {
	if s.Keep == nil {
		return nil
	}
	return s.Keep.Snapshots.S3
}

func judgeKeep(r *report, c *Cluster) {
	k := c.Spec.Keep
	if k == nil {
		return
	}
	const at = "spec.keep.snapshots."
	number := func(key string, n int) {
		if n < 1 || n > 10000 {
			r.bad(at+key, "a number from 1 to 10000", "%d is out of range", n)
		}
	}
	number("everyHours", k.Snapshots.EveryHours)
	number("count", k.Snapshots.Count)
	number("days", k.Snapshots.Days)
	folder := func(key, dir string) {
		if dir != "" && (!path.IsAbs(dir) || strings.ContainsAny(dir, "\x00\r\n")) {
			r.bad(key, "a directory on the hosts", "%s is not an absolute path", shown(dir))
		}
	}
	folder(at+"folder", k.Snapshots.Folder)
	folder("spec.keep.textfileFolder", k.TextfileFolder)
	to := k.Snapshots.S3
	if to == nil {
		return
	}
	if c.Spec.Origins().EtcdUnmanaged() {
		r.note(Issue{Path: at + "s3", Problem: "etcd is not managed by quorate, so the maintenance timer takes no snapshots of it",
			Next: "remove this key"})
	}
	if !bucketURL.MatchString(to.URL) { // not shown: it may hold a password
		r.bad(at+"s3.url", "https://HOST/BUCKET/PREFIX, using letters, digits and ._-", "it is not a bucket URL")
	}
	if !dnsLabel.MatchString(strings.ToLower(to.Region)) {
		r.bad(at+"s3.region", "a name such as eu-central-1", "%s is not a region", shown(to.Region))
	}
	if to.CredentialsFile == "" {
		r.bad(at+"s3.credentialsFile", "a file with an access key", "missing")
	}
}
