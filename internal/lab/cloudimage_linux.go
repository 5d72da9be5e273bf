package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// leastDiskSize is the size to which a smaller cloud image grows.
const leastDiskSize = 20 << 30

type diskInfo struct {
	Format string `json:"format"`
	Size   int64  `json:"virtual-size"`
}

// inspectDisk returns the format and size of a cloud image, or an error if a BIOS could not boot it.
func inspectDisk(ctx context.Context, file string) (diskInfo, error) {
	var info diskInfo
	out, err := run(ctx, nil, "qemu-img", "info", "--output=json", file)
	if err == nil {
		err = json.Unmarshal([]byte(out), &info)
	}
	if err != nil {
		return diskInfo{}, fmt.Errorf("read the cloud image: %w", err)
	}

	// qemu-img calls every file that it does not recognize raw, such as an archive or an error page.
	const bootSignature = "55 aa"
	sector, err := run(ctx, nil, "qemu-io", "--read-only", "--format", info.Format, "--cmd", "read -v 510 2", file)
	if err != nil || !strings.Contains(sector, bootSignature) {
		return diskInfo{}, fmt.Errorf("%s is not a disk image with a boot sector; next: if it is compressed or an archive, unpack it", file)
	}
	return info, nil
}

// createFromCloudImage creates a VM's copy-on-write disk, and a second disk with cloud-init's NoCloud seed.
func (l *Lab) createFromCloudImage(ctx context.Context, h Host, hostKey, authorized string) error {
	dir := l.hostDir(h.Name)
	seed := filepath.Join(dir, "seed")
	for _, f := range l.noCloudSeed(h, hostKey, authorized) {
		if err := writeBelow(seed, f.Path, f.Content, os.FileMode(f.Mode)); err != nil {
			return err
		}
	}

	identity := filepath.Join(dir, "identity")
	if err := os.WriteFile(identity, nil, 0o600); err != nil { // it will hold the host's private key
		return err
	}
	if _, err := run(ctx, nil, "genisoimage", "-quiet", "-volid", "cidata", "-joliet", "-rock", "-output", identity, seed); err != nil {
		return err
	}

	base, err := inspectDisk(ctx, h.CloudImage)
	if err != nil {
		return err
	}
	size := strconv.FormatInt(max(base.Size, leastDiskSize), 10)
	_, err = run(ctx, nil, "qemu-img", "create", "-q", "-f", "qcow2", "-F", base.Format, "-b", h.CloudImage, filepath.Join(dir, "disk"), size)
	return err
}
