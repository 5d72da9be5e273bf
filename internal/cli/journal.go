package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// journalMax is the size in bytes at which the journal is rotated. One previous file is kept.
const journalMax = 10 << 20

// entry is one line of a journal.
type entry struct {
	engine.Event
	origin
}

// journal appends every event to a file. It is only for people, and never influences a plan. Each cluster has its own directory,
// named after its name and ID. Until the ID is known, events go to a directory named after the name and the hosts, and are moved later.
type journal struct {
	about  clusterAbout
	origin origin
	id     func() string // returns the cluster ID, or "" while it is unknown

	path string
	file *os.File
	size int64
	err  error // the first error, after which nothing is written
}

// openJournal opens the journal of a file's cluster. id is called again for each event, because the ID may become known later.
func openJournal(file *spec.Cluster, id func() string, o origin) *journal {
	j := &journal{about: aboutCluster(file), origin: o, id: id}
	j.about.ID, j.about.File = id(), o.File
	j.err = j.open()
	return j
}

func (j *journal) open() error {
	dir, err := j.about.dir()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if j.about.ID != "" {
		if err := j.about.write(dir); err != nil {
			return err
		}
		if err := j.adopt(dir); err != nil {
			return err
		}
	}
	j.path = filepath.Join(dir, journalName)
	f, err := os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	j.file, j.size = f, 0
	if st, err := f.Stat(); err == nil {
		j.size = st.Size()
	}
	return nil
}

// adopt moves the entries that were written before the cluster ID was known into dir.
func (j *journal) adopt(dir string) error {
	before := j.about
	before.ID = ""
	pending, err := before.dir()
	if err != nil {
		return err
	}
	for _, name := range []string{journalName + ".1", journalName} {
		r, err := os.Open(filepath.Join(pending, name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		defer r.Close()
		w, err := os.OpenFile(filepath.Join(dir, journalName), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		_, err = io.Copy(w, r)
		if err = errors.Join(err, w.Close()); err != nil {
			return err
		}
	}
	return os.RemoveAll(pending)
}

// add appends one event in a single write, so that concurrent writers do not interleave.
func (j *journal) add(ev engine.Event) {
	if j.err != nil {
		return
	}
	if id := j.id(); id != "" && id != j.about.ID {
		j.about.ID = id // the cluster ID has become known
		if j.err = errors.Join(j.file.Close(), j.open()); j.err != nil {
			return
		}
	}
	line, err := document("", entry{ev, j.origin})
	if err == nil && j.size+int64(len(line)) > journalMax {
		err = j.rotate()
	}
	if err == nil {
		_, err = j.file.Write(append(line, '\n'))
		j.size += int64(len(line)) + 1
	}
	j.err = err
}

func (j *journal) rotate() error {
	j.file.Close()
	if err := os.Rename(j.path, j.path+".1"); err != nil {
		return err
	}
	return j.open()
}

// close closes the journal, and returns an error if it is incomplete.
func (j *journal) close() error {
	if j.file != nil {
		j.err = errors.Join(j.err, j.file.Close())
		j.file = nil
	}
	if j.err != nil {
		return fmt.Errorf("the journal is incomplete: %w", j.err)
	}
	return nil
}
