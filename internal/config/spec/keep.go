package spec

import (
	"path"
	"regexp"
	"strings"
)

// Keep configures the maintenance timer, which runs on every node between applies.
type Keep struct {
	Snapshots Snapshots `json:"snapshots,omitempty"`
	// Complete, encrypted backups outside the cluster.
	Backup *Backup `json:"backup,omitempty"`
	// Records every change to etcd, for point-in-time recovery and undo. {} turns it on with the defaults.
	History *History `json:"history,omitempty"`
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
	// A file with the lines aws_access_key_id=… and aws_secret_access_key=…. The hosts that upload get the key, so make it
	// write-only.
	CredentialsFile string `json:"credentialsFile"`
	// The profile to use, if that file has several.
	Profile string `json:"profile,omitempty"`
	// A PEM file with the CA of the server's certificate, if that is a private CA.
	CAFile string `json:"caFile,omitempty"`
	// The HTTP proxy through which the hosts reach the server, as http://HOST:PORT. Your own machine uses HTTPS_PROXY.
	Proxy string `json:"proxy,omitempty"`
}

var proxyURL = regexp.MustCompile(`^https?://([A-Za-z0-9.-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?/?$`)

var bucketURL = regexp.MustCompile(`^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9_][A-Za-z0-9._-]*)*/?$`)

// Bucket is where snapshots are copied to; nil: nowhere.
func (s Spec) Bucket() *S3 {
	if s.Keep == nil {
		return nil
	}
	return s.Keep.Snapshots.S3
}

func validateKeep(r *report, c *Cluster) {
	k := c.Spec.Keep
	if k == nil {
		return
	}
	const at = "spec.keep.snapshots."
	validateCount(r, at+"everyHours", k.Snapshots.EveryHours)
	validateCount(r, at+"count", k.Snapshots.Count)
	validateCount(r, at+"days", k.Snapshots.Days)
	validateDirectory(r, at+"folder", k.Snapshots.Folder)
	validateDirectory(r, "spec.keep.textfileFolder", k.TextfileFolder)
	if k.Snapshots.S3 != nil {
		validateBucket(r, at+"s3", k.Snapshots.S3)
	}
	if k.Backup != nil {
		validateBackup(r, k.Backup)
	}
	if k.History != nil {
		validateHistory(r, k)
	}
}

func validateCount(r *report, at string, n int) {
	if n < 1 || n > 10000 {
		r.bad(at, "a number from 1 to 10000", "%d is out of range", n)
	}
}

func validateDirectory(r *report, at, dir string) {
	if dir != "" && (!path.IsAbs(dir) || strings.ContainsAny(dir, "\x00\r\n")) {
		r.bad(at, "a directory on the hosts", "%s is not an absolute path", shown(dir))
	}
}

func validateBucket(r *report, at string, to *S3) {
	if !bucketURL.MatchString(to.URL) { // not shown: it may hold a password
		r.bad(at+".url", "https://HOST/BUCKET/PREFIX, using letters, digits and ._-", "it is not a bucket URL")
	} else if to.CAFile != "" && strings.HasPrefix(to.URL, "http:") {
		r.bad(at+".caFile", "a url that starts with https", "a CA has no effect on a connection without TLS")
	}
	if !dnsLabel.MatchString(strings.ToLower(to.Region)) {
		r.bad(at+".region", "a name such as eu-central-1", "%s is not a region", shown(to.Region))
	}
	if to.Proxy != "" && !proxyURL.MatchString(to.Proxy) { // not shown either
		r.bad(at+".proxy", "http://HOST:PORT, without a user or a password", "it is not a proxy URL")
	}
	if to.CredentialsFile == "" {
		r.bad(at+".credentialsFile", "a file with an access key", "missing")
	}
}
