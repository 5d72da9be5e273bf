package cli

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// The files in a cluster's journal directory.
const (
	journalName = "journal.jsonl"
	aboutName   = "cluster.json"
)

// clusterAbout identifies the cluster of a journal directory, so that the journal can be found without querying any host.
type clusterAbout struct {
	Name  string   `json:"name"`
	ID    string   `json:"caSHA256"` // the cluster ID, or "" if it is not known yet
	Hosts []string `json:"hosts"`    // the SSH addresses, as of the last run
	// Addresses are the same by host name, and File is the cluster file that they came from.
	Addresses map[string]string `json:"addresses,omitempty"`
	File      string            `json:"file,omitempty"`
}

func aboutCluster(file *spec.Cluster) clusterAbout {
	hosts := lists.Map(file.Spec.Hosts, func(h spec.Host) string { return h.Address })
	slices.Sort(hosts)
	about := clusterAbout{Name: file.Metadata.Name, Hosts: hosts, Addresses: map[string]string{}}
	for _, h := range file.Spec.Hosts {
		about.Addresses[h.Name] = h.Address
	}
	return about
}

// previousAddresses returns the hosts' SSH addresses as of the last run with the cluster file at a path. Clusters and their hosts may have
// the same names, so a file from stdin has none.
func previousAddresses(file *spec.Cluster, path string) map[string]string {
	all, _ := aboutCluster(file).journals() // without them, the user is asked about unknown host keys
	all = lists.Where(all, func(k keptJournal) bool { return k.about.File == path && filepath.IsAbs(path) })
	if len(all) == 0 {
		return nil
	}
	return slices.MaxFunc(all, func(a, b keptJournal) int { return a.last.Compare(b.last) }).about.Addresses
}

func journalsDir() (string, error) {
	state := os.Getenv("XDG_STATE_HOME")
	if state == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", err
		}
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "quorate"), nil
}

// id returns a short ID that distinguishes clusters with the same name.
func (a clusterAbout) id() string {
	if a.ID != "" {
		return a.ID[:12]
	}
	return fmt.Sprintf("new-%x", sha256.Sum256([]byte(strings.Join(a.Hosts, "\n"))))[:12]
}

func (a clusterAbout) dir() (string, error) {
	base, err := journalsDir()
	return filepath.Join(base, a.Name+"-"+a.id()), err
}

// write saves the description next to the journal.
func (a clusterAbout) write(dir string) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, aboutName)
	if old, err := os.ReadFile(path); err == nil && string(old) == string(text) {
		return nil
	}
	return localfile.Replace(path, text, 0o600)
}

// keptJournal is one journal on this machine.
type keptJournal struct {
	about clusterAbout
	dir   string
	last  time.Time // the time of the last entry
}

// journals returns the journals of all clusters with this name, the most likely first: those that share a host address with this one, and
// then by most recent use.
func (a clusterAbout) journals() ([]keptJournal, error) {
	base, err := journalsDir()
	if err != nil {
		return nil, err
	}
	dirs, err := filepath.Glob(filepath.Join(base, "*"))
	if err != nil {
		return nil, err
	}
	var out []keptJournal
	for _, dir := range dirs {
		text, err := os.ReadFile(filepath.Join(dir, aboutName))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		k := keptJournal{dir: dir}
		if json.Unmarshal(text, &k.about) != nil || k.about.Name != a.Name {
			continue
		}
		if st, err := os.Stat(filepath.Join(dir, journalName)); err == nil {
			k.last = st.ModTime()
		}
		out = append(out, k)
	}
	slices.SortFunc(out, func(x, y keptJournal) int {
		return cmp.Or(model.Ordinal(a.shares(y.about))-model.Ordinal(a.shares(x.about)), y.last.Compare(x.last))
	})
	return out, nil
}

// shares reports whether two clusters have a host address in common.
func (a clusterAbout) shares(b clusterAbout) bool {
	return slices.ContainsFunc(a.Hosts, func(h string) bool { return slices.Contains(b.Hosts, h) })
}
