package lab

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"quorate.dev/quorate/internal/util/apt"
	"quorate.dev/quorate/internal/util/lists"
)

// tools maps the commands that a lab needs to their Debian packages.
var tools = map[string]string{
	"systemd-nspawn": "systemd-container",
	"ssh":            "openssh-client",
	"nft":            "nftables",
	"ip":             "iproute2",
	"nsenter":        "util-linux",
	"unshare":        "util-linux",
	"chroot":         "coreutils",
	"mount":          "mount",
}

// checkMachine returns an error if this machine lacks anything that a lab needs.
func checkMachine(o Options) error {
	if err := checkRoot(); err != nil {
		return err
	}
	var missing, packages []string
	wanted := maps.Clone(tools)
	wanted[installer()] = "mmdebstrap"
	if o.Machines > 0 {
		if runtime.GOARCH != "amd64" {
			return fmt.Errorf("virtual lab hosts need an amd64 machine, and this one is %s; next: omit --vm", runtime.GOARCH)
		}
		maps.Copy(wanted, machineTools)
	}
	if o.CloudImage != "" {
		wanted["genisoimage"] = "genisoimage"
	}
	for tool, pkg := range wanted {
		if _, err := exec.LookPath(tool); err != nil {
			missing, packages = append(missing, tool), append(packages, pkg)
		}
	}
	if _, err := os.Stat(apt.Keyring); err != nil {
		missing, packages = append(missing, apt.Keyring), append(packages, "debian-archive-keyring")
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("this machine lacks %s; next: apt-get install %s", strings.Join(lists.Set(missing), " "),
		strings.Join(lists.Set(packages), " "))
}

func checkRoot() error {
	if os.Geteuid() != 0 {
		return fmt.Errorf("lab hosts need root; next: run the same command with sudo")
	}
	return nil
}

// run runs a command and returns its stdout. Any error includes its stderr.
func run(ctx context.Context, stdin io.Reader, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("run %s %s: %w: %s", filepath.Base(name), strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return stdout.String(), nil
}

// hostAsRoot looks up a host, and checks that the caller is root.
func (l *Lab) hostAsRoot(name string) (Host, error) {
	h, err := l.Host(name)
	return h, cmp.Or(checkRoot(), err)
}
