package etcd

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

const (
	// KeysSuffix is appended to a snapshot's name for the archive of keys next to it.
	KeysSuffix = ".keys.tar"
	// keepSnapshots is how many of quorate's own snapshots are kept on a host.
	keepSnapshots = 10
)

//go:embed snapshot.sh
var snapshotText string

// SnapshotScript saves, verifies and lists snapshots on a host. It takes a verb and that verb's arguments.
func SnapshotScript(at layout.Layout) string {
	return at.Script(service.Where(at) + service.Workloads + snapshotText)
}

// Snapshot is an etcd snapshot file on a host.
type Snapshot struct {
	Host     string    `json:"host,omitempty"`
	Path     string    `json:"path"`
	Size     int64     `json:"sizeBytes"`
	Time     time.Time `json:"time"`
	WithKeys bool      `json:"withKeys"` // the keys that its data needs are stored next to it
	Checked  bool      `json:"checked"`  // it was verified
	Problem  string    `json:"problem,omitempty"`
	Packed   string    `json:"packed,omitempty"` // the formats around it, outermost first: "gzip, tar"
	Entry    string    `json:"entry,omitempty"`  // its path in an archive
	Copied   bool      `json:"copied,omitempty"` // it is a member's database file, without a checksum
	// If Checked and without a Problem; all but Revision are from etcdutl:
	Hash     uint32 `json:"hash,omitempty"` // of all keys and values
	Revision int64  `json:"revision,omitempty"`
	Keys     int    `json:"keys,omitempty"`
	Version  string `json:"version,omitempty"` // of the storage: 3.6.0
}

// String summarizes what is known of the contents.
func (s Snapshot) String() string {
	switch {
	case s.Problem != "":
		return s.Problem
	case !s.Checked:
		return "not read"
	case s.Version == "" && s.Revision == 0:
		return fmt.Sprintf("%.1f MiB, checksum verified; etcdutl was not available to read more", float64(s.Size)/(1<<20))
	case s.Keys == 0 && s.Hash == 0:
		return fmt.Sprintf("%.1f MiB, revision %d", float64(s.Size)/(1<<20), s.Revision)
	}
	return fmt.Sprintf("%.1f MiB, revision %d, %d keys, hash %08x", float64(s.Size)/(1<<20), s.Revision, s.Keys, s.Hash)
}

// SaveSnapshot saves a member's data in its host's snapshot directory, and verifies the checksum and the database. It keeps ten of
// quorate's older snapshots, and fails rather than fill etcd's disk.
func SaveSnapshot(ctx context.Context, h host.Host, at layout.Layout) (Snapshot, error) {
	const doing = "save an etcd snapshot"
	size := Transfer{Host: h, Dir: at.Etcd.Member() + "/snap", Pattern: "db"}.size(ctx)
	defer Transfer{Host: h, Dir: at.Own.Snapshots, Pattern: "[0-9]*.db.part", Total: size}.Follow(ctx)()
	all, err := snapshots(ctx, h, at, doing, "snapshot", "save", at.Own.Snapshots, strconv.Itoa(keepSnapshots),
		strconv.Itoa(MinSpareDisk>>10))
	if err != nil {
		return Snapshot{}, err
	}
	if len(all) != 1 || all[0].Problem != "" || path.Dir(all[0].Path) != at.Own.Snapshots {
		return Snapshot{}, host.Errorf(h.Name(), "%s: the host did not report its location: %v", doing, all)
	}
	return all[0], nil
}

// CanSave returns an error if a host cannot save snapshots, because an adopted etcd may have been installed without its tools.
func CanSave(ctx context.Context, h host.Host, at layout.Layout) error {
	_, err := snapshots(ctx, h, at, "check whether an etcd snapshot can be saved", "", "require_etcdctl")
	return err
}

// CheckSnapshot verifies a snapshot on a host: its checksum, then the database with etcdutl. A broken or missing snapshot is
// reported in Problem, not as an error.
func CheckSnapshot(ctx context.Context, h host.Host, at layout.Layout, file string) (Snapshot, error) {
	all, err := snapshots(ctx, h, at, "check "+file, "", "check", file)
	if err != nil {
		return Snapshot{}, err
	}
	if len(all) != 1 {
		return Snapshot{}, host.Errorf(h.Name(), "check %s: the host returned no result", file)
	}
	return all[0], nil
}

// SnapshotSum is the SHA-256 of a snapshot on a host, in hexadecimal.
func SnapshotSum(ctx context.Context, h host.Host, file string) (string, error) {
	out, err := host.Output(ctx, h, host.Script{What: "sha256sum " + file, Text: `sha256sum <"$1"`, Args: []string{file},
		Data: []string{file}})
	sum, _, _ := strings.Cut(out, " ")
	return sum, err
}

// Snapshots lists a host's snapshot directory, oldest name first. With read, it verifies each snapshot, which reads all of it.
func Snapshots(ctx context.Context, h host.Host, at layout.Layout, read bool) ([]Snapshot, error) {
	return SnapshotsIn(ctx, h, at, at.Own.Snapshots, read)
}

// SnapshotsIn is Snapshots for another directory.
func SnapshotsIn(ctx context.Context, h host.Host, at layout.Layout, dir string, read bool) ([]Snapshot, error) {
	yes := "no"
	if read {
		yes = "yes"
	}
	return snapshots(ctx, h, at, "list etcd snapshots", "", "list", dir, yes)
}

// snapshots runs a verb of the script. With a unit, it survives the loss of the connection.
func snapshots(ctx context.Context, h host.Host, at layout.Layout, doing, unit, verb string, args ...string) ([]Snapshot, error) {
	script := host.Script{What: doing, Text: SnapshotScript(at), Args: append([]string{verb}, args...), Unit: unit}
	switch {
	case verb == "save":
		script.Data = []string{at.Etcd.Member()}
	case verb == "check", verb == "list" && args[1] == "yes":
		script.Data = args[:1]
	}
	out, err := host.Output(ctx, h, script)
	if exit, is := errors.AsType[*host.ExitError](err); is {
		return nil, host.Errorf(h.Name(), "%s: %s", doing, strings.TrimSpace(exit.Stderr))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", doing, err)
	}
	all, err := ParseSnapshots(out)
	if err != nil {
		return nil, host.Errorf(h.Name(), "%s: %w", doing, err)
	}
	for i := range all {
		all[i].Host = h.Name()
	}
	return all, nil
}

// ParseSnapshots parses the script's output.
func ParseSnapshots(out string) ([]Snapshot, error) {
	lines := strings.Split(strings.TrimRight(out, "\n"), "\n")
	if out == "" {
		lines = nil
	}
	if len(lines)%2 != 0 {
		return nil, fmt.Errorf("the response was truncated: %q", out)
	}
	var all []Snapshot
	for i := 0; i < len(lines); i += 2 {
		f := strings.SplitN(lines[i], " ", 5)
		if len(f) != 5 {
			return nil, fmt.Errorf("cannot read %q", lines[i])
		}
		s := Snapshot{Path: f[4], WithKeys: f[2] == "yes", Checked: f[3] != "unread"}
		at := int64(0)
		var err error
		if s.Size, err = strconv.ParseInt(f[0], 10, 64); err == nil {
			at, err = strconv.ParseInt(f[1], 10, 64)
		}
		if s.Time = time.Unix(at, 0).UTC(); f[3] == "bad" {
			s.Problem = strings.TrimSpace(lines[i+1])
		} else if err == nil && s.Checked {
			var of struct {
				Hash     uint32
				Revision int64
				TotalKey int
				Version  string
			}
			err = json.Unmarshal([]byte(lines[i+1]), &of)
			s.Hash, s.Revision, s.Keys, s.Version = of.Hash, of.Revision, of.TotalKey, of.Version
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read %q: %w", lines[i:i+2], err)
		}
		all = append(all, s)
	}
	return all, nil
}
