package host

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	lib "github.com/skeema/knownhosts"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// known holds the entries of known_hosts files.
type known struct {
	*lib.HostKeyDB
	names map[string]string // maps temporary copies to the original files
}

// lastKnown is the last result of readKnown. Every host looks up its key twice, and the files have a line for every host.
var lastKnown struct {
	sync.Mutex
	source string // the names and contents of the files
	known
}

// readKnown reads known_hosts files, and parses them unless they are the same as last time.
func readKnown(files []string) (known, error) {
	lastKnown.Lock()
	defer lastKnown.Unlock()
	source := fmt.Sprintf("%q", files)
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			return known{}, err
		}
		source += fmt.Sprint(len(text), ":") + string(text)
	}
	if source != lastKnown.source {
		k, err := parseKnown(files)
		if err != nil {
			return known{}, err
		}
		lastKnown.source, lastKnown.known = source, k
	}
	return lastKnown.known, nil
}

// parseKnown parses known_hosts files. Like ssh, it skips unusable lines, such as SSH 1 entries or two entries on one line. The library
// would reject a file that has no other lines.
func parseKnown(files []string) (known, error) {
	db, err := lib.NewDB(files...)
	if err == nil {
		return known{HostKeyDB: db}, nil
	}
	dir, tmpErr := os.MkdirTemp("", "quorate-known-")
	if tmpErr != nil {
		return known{}, errors.Join(err, tmpErr)
	}
	defer os.RemoveAll(dir)
	k := known{names: map[string]string{}}
	for i, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			return known{}, err
		}
		files = slices.Clone(files)
		files[i] = filepath.Join(dir, fmt.Sprint(i))
		k.names[files[i]] = f
		if err := os.WriteFile(files[i], useful(text), 0o600); err != nil {
			return known{}, err
		}
	}
	k.HostKeyDB, err = lib.NewDB(files...)
	return k, err
}

// useful blanks out invalid lines, so that the others keep their line numbers.
func useful(text []byte) []byte {
	var out bytes.Buffer
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, len(text)+1)
	for lines.Scan() {
		w := bytes.Fields(lines.Bytes())
		if len(w) > 0 && w[0][0] == '@' {
			w = w[1:]
		}
		if len(w) > 2 && w[0][0] != '#' {
			if key, err := base64.StdEncoding.DecodeString(string(w[2])); err == nil {
				if _, err = ssh.ParsePublicKey(key); err == nil {
					out.Write(lines.Bytes())
				}
			}
		}
		out.WriteByte('\n')
	}
	return out.Bytes()
}

// plain filters out the keys of CAs, which are irrelevant to a host that presents no certificate.
func (k known) plain(addr string, keys []knownhosts.KnownKey) (out []knownhosts.KnownKey) {
	for _, key := range keys {
		if slices.ContainsFunc(k.HostKeys(addr), func(p lib.PublicKey) bool {
			return !p.Cert && bytes.Equal(p.Marshal(), key.Key.Marshal())
		}) {
			if name, copied := k.names[key.Filename]; copied {
				key.Filename = name
			}
			out = append(out, key)
		}
	}
	return out
}
