package rehearse

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/util/seconds"
)

// Job describes one restore rehearsal.
type Job struct {
	Cluster  *etcdadmin.Guard // nil without a cluster file
	Living   *kubeapi.Client  // nil if no API server responds
	File     string           // a local snapshot or HOST:PATH; "" selects the newest on the hosts
	Name     string           // with Time and Notes, describes a File that was extracted from a backup
	Time     time.Time
	Notes    []string
	Binaries func(artifact.Versions) ([]artifact.File, error) // returns scratch.Binaries
}

// Result is the outcome of a rehearsal.
type Result struct {
	Snapshot etcd.Snapshot   `json:"snapshot"`
	Age      seconds.Seconds `json:"ageSeconds"`
	Took     seconds.Seconds `json:"tookSeconds"` // the time until the API server responded
	Objects  int             `json:"objects"`
	Secrets  int             `json:"secrets"`
	Compared bool            `json:"compared"`
	Lost     []string        `json:"lost"`     // objects created since the snapshot
	Changed  []string        `json:"changed"`  // objects modified since the snapshot
	Returned []string        `json:"returned"` // objects deleted since the snapshot
	Notes    []string        `json:"notes"`
	Problems []string        `json:"problems"`
}

// Text formats the result.
func (r Result) Text() string {
	var b strings.Builder
	b.WriteString(strings.TrimPrefix(r.Snapshot.Host+":"+r.Snapshot.Path, ":"))
	if !r.Snapshot.Time.IsZero() {
		fmt.Fprintf(&b, " is %s old", r.Age)
	}
	fmt.Fprintf(&b, "\nrestored in %.1f s: %d objects read back, including %d Secrets\n", r.Took.Duration().Seconds(), r.Objects, r.Secrets)
	if r.Compared {
		b.WriteString("a restore now would\n")
		for i, names := range [][]string{r.Lost, r.Changed, r.Returned} {
			fmt.Fprintf(&b, "  %s: %d\n", [...]string{"lose", "revert", "bring back"}[i], len(names))
			const few = 5
			for _, name := range names[:min(few, len(names))] {
				fmt.Fprintf(&b, "    %s\n", name)
			}
			if len(names) > few {
				b.WriteString("    … -o json lists them all\n")
			}
		}
	}
	for _, n := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	for _, p := range r.Problems {
		fmt.Fprintf(&b, "FAILED: %s\n", p)
	}
	return b.String()
}

// Run rehearses a restore. It fails if the snapshot cannot be fetched or served.
func (j Job) Run(ctx context.Context) (r Result, err error) {
	r = Result{Lost: []string{}, Changed: []string{}, Returned: []string{}, Notes: append([]string{}, j.Notes...), Problems: []string{}}
	snap, err := j.snapshot(ctx, &r)
	if err != nil {
		return r, err
	}
	defer snap.Close()
	if r.Snapshot = snap.Snapshot; j.Name != "" {
		r.Snapshot.Path, r.Snapshot.Time = j.Name, j.Time.UTC()
	}
	if !r.Snapshot.Time.IsZero() {
		r.Age = seconds.Seconds(time.Since(r.Snapshot.Time).Round(time.Second))
	}
	if snap.Copied {
		r.Notes = append(r.Notes, snapfile.CopyWarning)
	}
	with, err := j.setup(ctx, snap, &r)
	if err != nil {
		return r, err
	}
	if r.Problems, err = undecryptable(snap.Plain, with.encryption); err != nil {
		return r, err
	}
	binaries, err := j.Binaries(with.versions)
	if err != nil {
		return r, err
	}
	s, err := scratch.New()
	if err != nil {
		return r, err
	}
	defer s.Close()
	begun := time.Now()
	api, err := s.Serve(ctx, binaries, snap.Plain, with.encryption, with.Options)
	if err != nil {
		return r, fmt.Errorf("restore %s: %w", r.Snapshot.Path, err)
	}
	if r.Took = seconds.Seconds(time.Since(begun)); j.Cluster == nil {
		r.Notes = append(r.Notes, "to see what a restore would lose, name the cluster file with -f")
	} else if j.Living == nil {
		r.Notes = append(r.Notes, "cannot tell what would be lost: none of the cluster's API servers could be queried")
	}
	return r, r.compare(ctx, api, j.Living)
}

// snapshot opens and verifies the snapshot, downloading it first if it is on a host.
func (j Job) snapshot(ctx context.Context, r *Result) (snap *snapfile.File, err error) {
	name, file, remote := strings.Cut(j.File, ":")
	if j.File == "" {
		newest := j.newest(ctx, r)
		if name, file, remote = newest.Host, newest.Path, true; file == "" {
			return nil, errors.New("no host that could be queried has a snapshot; next: quorate etcd snapshot save, and set spec.keep for " +
				"regular snapshots")
		}
	}
	if remote && j.Cluster != nil && j.Cluster.Hosts[model.HostID(name)] != nil {
		snap, err = snapfile.Fetch(ctx, j.Cluster.Hosts[model.HostID(name)], file)
	} else {
		snap, err = snapfile.Open(ctx, j.File)
	}
	if err == nil && snap.Problem != "" {
		return nil, fmt.Errorf("%s is BROKEN: %s%s", snap.Name(), snap.Problem, j.Cluster.Replacement(ctx, snap).Offer())
	}
	return snap, err
}

// newest returns the newest snapshot on the hosts, if there is one.
func (j Job) newest(ctx context.Context, r *Result) (newest etcd.Snapshot) {
	for _, l := range j.Cluster.Snapshots(ctx, false) {
		if l.Err != "" {
			r.Notes = append(r.Notes, fmt.Sprintf("%s could not be queried and may have a newer snapshot: %s", l.Host, l.Err))
		}
		for _, s := range l.Snapshots {
			if s.Time.After(newest.Time) {
				newest = s
			}
		}
	}
	return newest
}
