package history

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
)

// OpenBase opens a snapshot file, and verifies that a replay can start from it.
func OpenBase(path string) (*etcd.Database, error) {
	db, err := etcd.OpenDatabase(path)
	if err != nil {
		return nil, err
	}
	if err := checkVersion(db); err != nil {
		db.Close()
		return nil, err
	}
	return db, nil
}

// StorageVersionError means that a database may have a layout that Replay does not know.
type StorageVersionError struct{ Version string }

func (e StorageVersionError) Error() string {
	return fmt.Sprintf("its storage version is %q, and this quorate can replay only those of etcd %s; use a newer quorate, or restore the "+
		"snapshot as it is", e.Version, strings.Join(knownVersions, ", "))
}

// knownVersions are the storage versions of etcd whose layout Replay is tested with.
var knownVersions = []string{"3.3", "3.4", "3.5", "3.6", "3.7"}

// checkVersion refuses a database whose layout may differ. Before 3.6, etcd stored only the version of the cluster.
func checkVersion(db *etcd.Database) error {
	version := ""
	for _, at := range [][2]string{{"cluster", "clusterVersion"}, {"meta", "storageVersion"}} {
		if err := db.Each(at[0], func(key, value []byte) error {
			if string(key) == at[1] {
				version = string(value)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	// A cluster records its version a moment after its first start; without either entry, the layout is that of 3.5.
	if version != "" && !slices.ContainsFunc(knownVersions, func(v string) bool { return strings.HasPrefix(version, v+".") }) {
		return StorageVersionError{version}
	}
	return nil
}
