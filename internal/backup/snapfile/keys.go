package snapfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// maxKeys bounds the memory for keys.
const maxKeys = 2 * files.MaxSize

// Bundle returns the keys of a snapshot that is WithKeys.
func (f *File) Bundle() (*files.Bundle, error) {
	if f.keysErr != nil {
		return nil, f.keysErr
	}
	b, err := files.Read(bytes.NewReader(f.keys))
	if err != nil {
		return nil, fmt.Errorf("read the archive of keys for %s: %w", f.Name(), err)
	}
	return b, nil
}

// keysBeside reads the keys next to the snapshot. Those of x.db.gz may be x.db.gz.keys.tar, x.db.keys.tar or x.db.keys.tar.gz.
func (f *File) keysBeside(read func(name string) ([]byte, error)) {
	file := strings.TrimSuffix(f.Path, "/")
	names := []string{file + etcd.KeysSuffix}
	if ext := path.Ext(file); f.Packed != "" && f.keys == nil && ext != "" {
		unpacked := strings.TrimSuffix(file, ext) + etcd.KeysSuffix
		names = append(names, unpacked, unpacked+ext)
	}
	for _, name := range names {
		text, err := read(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if kind := formatOf(text); err == nil && kind.decompress != nil {
			var r io.ReadCloser
			if r, err = kind.decompress(bytes.NewReader(text)); err == nil {
				text, err = io.ReadAll(io.LimitReader(r, maxKeys))
				r.Close()
			}
		}
		if f.keys = append([]byte{}, text...); err != nil {
			f.keys, f.keysErr = nil, fmt.Errorf("read %s: %w", name, err)
		}
		return
	}
}

// packedKeys are the files in an archive that may be keys, by their paths in it.
type packedKeys map[string][]byte

var (
	usual    = layout.Systemd().PKI // kubeadm's paths too
	keyFiles = lists.Map(pki.SharedPaths(usual), path.Base)
)

func isKeysTar(name string) bool { return strings.Contains(path.Base(name), etcd.KeysSuffix) }

func isEncryption(text []byte) bool {
	head := text[:min(len(text), headSize)]
	return bytes.Contains(head, []byte("EncryptionConfiguration")) && !bytes.ContainsRune(head, 0)
}

func (packedKeys) wants(name string, head []byte) bool {
	if formatOf(head).name == tarArchive {
		return isKeysTar(name)
	}
	return name != "" && (slices.Contains(keyFiles, path.Base(name)) || isEncryption(head))
}

func (k packedKeys) add(name string, r io.Reader) error {
	left := int64(maxKeys)
	for _, text := range k {
		left -= int64(len(text))
	}
	text, err := io.ReadAll(io.LimitReader(r, left))
	if int64(len(text)) < left {
		k[path.Clean(name)] = text
	}
	return err
}

// archive returns the only archive of keys, or else makes one from the only PKI directory. It returns nil rather than guess.
func (k packedKeys) archive() ([]byte, error) {
	names := slices.Sorted(maps.Keys(k))
	if whole := lists.Where(names, isKeysTar); len(whole) == 1 {
		return k[whole[0]], nil
	}
	signers := lists.Where(names, func(name string) bool { return path.Base(name) == path.Base(usual.SAKey) })
	if len(signers) != 1 {
		return nil, nil
	}
	configs := lists.Where(names, func(name string) bool { return isEncryption(k[name]) })
	b := files.Bundle{Keys: map[string]files.File{}}
	for _, f := range (pki.Shared{}).Files(usual) {
		text, has := k[path.Join(path.Dir(signers[0]), strings.TrimPrefix(f.Path, usual.Dir))]
		if !has && f.Path == usual.Encryption && len(configs) == 1 {
			text, has = k[configs[0]], true
		}
		if has {
			b.Keys[f.Path] = files.File{Mode: f.Mode, Text: text}
		}
	}
	return b.Tar(time.Unix(0, 0))
}
