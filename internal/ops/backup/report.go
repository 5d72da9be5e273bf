package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Listing is an overview of a location.
type Listing struct {
	Location   string          `json:"location"`
	Clusters   []ListedCluster `json:"clusters"`
	Incomplete int             `json:"incomplete"`
}

// ListedCluster is an overview of one cluster's backups.
type ListedCluster struct {
	Name        string                  `json:"name"`
	CA          string                  `json:"caCertHash"`
	Trusted     bool                    `json:"trusted"`
	ReplacedBy  string                  `json:"replacedBy,omitempty"` // the CA under which a restore finds the cluster, after a rotation
	Keys        Listed                  `json:"keys"`                 // the newest
	AllKeys     []Listed                `json:"allKeys,omitempty"`
	Snapshots   []Listed                `json:"snapshots"`
	History     []history.Span          `json:"history"`
	HistoryFrom time.Time               `json:"historyFrom,omitzero"` // History leaves out what is older
	Missing     []string                `json:"missing,omitempty"`
	Invalid     []*archive.InvalidError `json:"invalid"`
	Warnings    []string                `json:"warnings,omitempty"`
}

// Listed is an archive with a valid signature.
type Listed struct {
	Name       string           `json:"name"`
	Time       time.Time        `json:"time"`
	Host       string           `json:"host"`
	Revision   int64            `json:"revision,omitempty"`
	Size       int64            `json:"sizeBytes"`
	Versions   archive.Versions `json:"versions"`
	Recipients []string         `json:"recipients"`
	Generation *int             `json:"generation,omitempty"`
}

func listed(m archive.Manifest) Listed {
	return Listed{m.Name, m.Time, m.Host, m.Revision, m.Size, m.Versions, m.Recipients, m.Generation}
}

// List describes the clusters of the chosen name, whatever their CA. It verifies signatures and downloads no data. With all, it has every
// keys archive and the whole history.
func (l *Location) List(ctx context.Context, ch Choice, all bool) (Listing, error) {
	out, trusted := Listing{Location: l.Store.String()}, l.current(lists.Where(l.Clusters, ch.Trusts))
	replacedBy := map[*Cluster]string{}
	for _, c := range l.Clusters {
		if latest := l.current([]*Cluster{c})[0]; latest != c {
			replacedBy[c] = latest.CA
		}
	}
	for _, c := range l.Clusters {
		if ch.Name != "" && c.Name != ch.Name {
			continue
		}
		if err := c.load(ctx, ch.EtcdCluster); err != nil {
			return out, err
		}
		warnings := c.lineage.warnings()
		if refusal, is := errors.AsType[RefusedError](c.lineage.check(c, ch.EtcdCluster)); is {
			warnings = []string{fmt.Sprintf("%s\nnext: %s", refusal.Reason, refusal.Next)}
		}
		keys := c.newestKeys()
		one := ListedCluster{Name: c.Name, CA: c.CA, Trusted: ch.Trusts(c) || slices.Contains(trusted, c), ReplacedBy: replacedBy[c],
			Keys: listed(keys), Missing: keys.Missing, Warnings: warnings,
			Snapshots: append([]Listed{}, lists.Map(c.usable(archive.Snapshot), listed)...)}
		if all {
			if err := c.listAll(ctx); err != nil {
				return out, err
			}
			one.AllKeys = lists.Map(c.usable(archive.Keys), listed)
		}
		one.History, one.HistoryFrom, one.Invalid = c.listed.spans(c.catalog(c.listed).Spans()), c.listed.from, c.invalid(anyArchive)
		out.Clusters = append(out.Clusters, one)
	}
	out.Incomplete = len(l.complete) - len(l.listed)
	if len(out.Clusters) == 0 {
		_, err := l.Choose(ctx, ch, nil) // it says why
		return out, err
	}
	return out, nil
}

// Text formats a listing.
func (l Listing) Text() string {
	var t plain.Table
	for i, c := range l.Clusters {
		if i > 0 {
			t.WriteString("\n")
		}
		trust := "not confirmed to be yours"
		if c.Trusted {
			trust = "trusted"
		}
		fmt.Fprintf(&t, "Cluster %s, CA %s (%s)\nNewest keys: %s, %s\n", c.Name, c.CA, trust, history.FormatTime(c.Keys.Time), c.Keys.Name)
		for _, what := range c.Missing {
			fmt.Fprintf(&t, "Not in the backup: %s\n", plain.Line(what))
		}
		t.WriteString(keysText(c.AllKeys))
		if c.ReplacedBy != "" {
			fmt.Fprintf(&t, "A rotation has replaced this CA. A restore uses the backups under %s.\n", c.ReplacedBy)
			continue
		}
		if len(c.Snapshots) == 0 {
			t.WriteString("There is no snapshot, so this cluster cannot be restored.\n")
		} else {
			t.WriteString("\n")
			t.Row("SNAPSHOT", "REVISION", "SIZE", "HOST", "KUBERNETES", "ARCHIVE")
		}
		for _, s := range c.Snapshots {
			t.Row(history.FormatTime(s.Time), s.Revision, fmt.Sprintf("%.1f MiB", float64(s.Size)/(1<<20)), plain.Line(s.Host),
				plain.Line(s.Versions.Kubernetes), s.Name)
		}
		if len(c.History) > 0 {
			t.WriteString("\n" + history.SpansText(c.History))
		}
		if !c.HistoryFrom.IsZero() {
			fmt.Fprintf(&t, "The history before %s is not shown; --all lists it.\n", history.FormatTime(c.HistoryFrom))
		}
		if len(c.Invalid) > 0 {
			t.WriteString("\nNot usable:\n" + invalidText(c.Invalid) + "\n")
		}
		for _, w := range c.Warnings {
			t.WriteString("\nwarning: " + w + "\n")
		}
	}
	if l.Incomplete > 0 {
		fmt.Fprintf(&t, "\nUploads that are unfinished or were interrupted, and are ignored: %d\n", l.Incomplete)
	}
	return t.String()
}

func keysText(all []Listed) string {
	if len(all) == 0 {
		return ""
	}
	var t plain.Table
	t.WriteString("\n")
	t.Row("KEYS", "GENERATION", "HOST", "KUBERNETES", "ARCHIVE")
	for _, k := range all {
		generation := "-"
		if k.Generation != nil {
			generation = fmt.Sprint(*k.Generation)
		}
		t.Row(history.FormatTime(k.Time), generation, plain.Line(k.Host), plain.Line(k.Versions.Kubernetes), k.Name)
	}
	return t.String()
}

// Text describes what was fetched.
func (f *Fetched) Text() string {
	lines := []string{fmt.Sprintf("Backup of %s: %s", f.Cluster, f)}
	if v := f.Versions.Kubernetes; v != "" {
		lines = append(lines, "It was taken with Kubernetes "+plain.Line(v)+"; restore it with that version, and upgrade afterwards.")
	}
	for _, what := range f.Missing {
		lines = append(lines, "Not in the backup: "+what)
	}
	for _, w := range f.Warnings {
		lines = append(lines, "warning: "+w)
	}
	return strings.Join(lines, "\n") + "\n"
}
