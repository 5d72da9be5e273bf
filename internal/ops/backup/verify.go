package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Verification is the result of Verify.
type Verification struct {
	Backup *Fetched `json:"backup,omitempty"` // what a restore would use
	// Decrypted is the etcd key of a value that the keys have decrypted.
	Decrypted string                  `json:"decrypted,omitempty"`
	Problem   string                  `json:"problem,omitempty"`
	Invalid   []*archive.InvalidError `json:"invalid"`
}

// OK reports whether the backup can be restored, and nothing invalid was found.
func (v Verification) OK() bool { return v.Problem == "" && len(v.Invalid) == 0 }

// Verify rebuilds a moment in a private directory, as a restore would, and decrypts a Secret in it. With all, it first reads every
// archive. Without, an archive that is only unavailable counts if a restore would have used it.
func (c *Cluster) Verify(ctx context.Context, r Request, all bool, dir string) (v Verification, err error) {
	if all {
		if err := c.readEverything(ctx, dir); err != nil {
			return v, err
		}
	}
	r.SkipInvalid = true
	v.Backup, err = c.Fetch(ctx, r, dir)
	v.Invalid = c.invalid(anyArchive)
	if refusal, ok := errors.AsType[RefusedError](err); ok {
		v.Problem, err = refusal.Reason+"\nnext: "+refusal.Next, nil
	} else if err == nil {
		v.Backup.Snapshot = "" // the caller removes it
		v.Problem, v.Decrypted = v.Backup.mismatch, v.Backup.check.Decrypted
		v.Invalid = slices.DeleteFunc(v.Invalid, func(e *archive.InvalidError) bool {
			return e.Unavailable && !all && !slices.Contains(v.Backup.skipped, e)
		})
	}
	return v, err
}

func (c *Cluster) readEverything(ctx context.Context, dir string) error {
	if err := c.listAll(ctx); err != nil {
		return err
	}
	for kind, parallel := range map[archive.Kind]int{archive.Keys: 4, archive.Snapshot: 1, archive.Segment: 8} {
		err := lists.InParallel(ctx, c.usable(kind), parallel, func(ctx context.Context, m archive.Manifest) (err error) {
			switch kind {
			case archive.Keys:
				_, err = c.openKeys(ctx, m)
			case archive.Snapshot:
				var path string
				if path, err = c.openSnapshot(ctx, m, dir); err == nil {
					err = os.Remove(path)
				}
			default:
				err = c.extract(ctx, m, io.Discard)
			}
			if errors.As(err, new(*archive.InvalidError)) {
				return nil // the cluster has recorded it
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Text formats a verification.
func (v Verification) Text() string {
	if v.Problem != "" {
		return v.Problem + "\n"
	}
	text, untried := v.Backup.Text(), v.Backup.check.Untried
	switch {
	case v.Decrypted != "":
		text += fmt.Sprintf("The keys decrypt %s.\n", plain.Line(v.Decrypted))
	case untried == "":
		text += "Nothing in the snapshot is encrypted at rest.\n"
	}
	if untried != "" {
		text += fmt.Sprintf("%s is encrypted with a KMS, which was not tried.\n", plain.Line(untried))
	}
	if len(v.Invalid) > 0 {
		return text + "This backup is intact, but the archives listed above are not usable.\n"
	}
	return text + "Signatures, digests and the snapshot are intact.\n"
}
