package snapfile

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// maxKeys bounds the memory for keys.
const maxKeys = 96 << 20

// keysBeside reads the keys next to the snapshot. Those of x.db.gz may be x.db.gz.keys.tar, x.db.keys.tar or x.db.keys.tar.gz.
func (f *File) keysBeside(read func(name string) ([]byte, error)) {
	file := strings.TrimSuffix(f.Path, "/")
	names := []string{file + etcd.KeysSuffix}
	if ext := path.Ext(file); f.Packed != "" && f.KeyArchive == nil && ext != "" {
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
		if f.KeyArchive = append([]byte{}, text...); err != nil {
			f.KeyArchive, f.KeysErr = nil, fmt.Errorf("read %s: %w", name, err)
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
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range (pki.Shared{}).Files(usual) {
		text, has := k[path.Join(path.Dir(signers[0]), strings.TrimPrefix(f.Path, usual.Dir))]
		if !has && f.Path == usual.Encryption && len(configs) == 1 {
			text, has = k[configs[0]], true
		}
		if !has {
			continue
		}
		if err := w.WriteHeader(&tar.Header{Name: f.Path[1:], Mode: int64(f.Mode), Size: int64(len(text))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(text); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}
