package lab

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	_ "embed"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/wait"
)

// bootLimit is how long a container may take to boot and accept SSH logins.
const bootLimit = 60 * time.Second

// ownFolders are the directories under /var/lib that are bind-mounted from a real file system: containerd cannot stack its overlays on an
// overlay, and etcd needs a working fsync.
var ownFolders = []string{"containerd", "kubelet", "etcd", "quorate"}

// coalescedTimers lets a container's timers fire slightly late. The Go runtime of every component sleeps for microseconds at a time, and
// those interrupts are a large part of an idle lab's CPU time.
var coalescedTimers = imageFile{"/etc/systemd/system.conf.d/quorate-lab-timers.conf", "[Manager]\nTimerSlackNSec=4ms\n", 0o644}

// create creates a host's file system: an overlay on the image, with the host's identity files. hostKey is its private SSH host key.
func (l *Lab) create(ctx context.Context, h Host, hostKey, authorized string) error {
	if h.CloudImage != "" {
		return l.createFromCloudImage(ctx, h, hostKey, authorized)
	}

	identity := []imageFile{
		{"/etc/hostname", h.Name + "\n", 0o644},
		{"/etc/hosts", "127.0.0.1 localhost\n::1 localhost\n" + h.Address.String() + " " + h.Name + "\n", 0o644},
		{"/etc/resolv.conf", "nameserver " + l.Gateway().String() + "\n", 0o644},
		{"/etc/systemd/network/10-lab.network", networkFile(h, l), 0o644},
		{"/etc/ssh/ssh_host_ed25519_key", hostKey, 0o600},
		{"/root/.ssh/authorized_keys", authorized, 0o600},
	}
	if h.Cloud {
		identity = l.cloudSeed(h, hostKey, authorized)
	}
	if !h.Machine && len(h.Packages) > 0 {
		// A package may bring pam_systemd. With cgroup v1, a user manager in a container can hang while it stops, and logins wait for it.
		identity = append(identity, imageFile{"/etc/systemd/system/user@.service", "", 0o644}) // an empty unit is masked
	}
	if h.SELinux {
		identity = append(identity, l.connectionFile(h))
	}
	if h.Machine {
		return l.createMachine(ctx, h, identity)
	}
	dir := l.hostDir(h.Name)
	for _, sub := range append([]string{"upper", "work", "root"}, ownFolders...) {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o755); err != nil {
			return err
		}
	}
	if err := l.mount(h); err != nil {
		return err
	}
	id := make([]byte, 16)
	rand.Read(id)
	root := filepath.Join(dir, "root")
	for _, f := range append(identity, coalescedTimers, imageFile{"/etc/machine-id", hex.EncodeToString(id) + "\n", 0o444}) {
		if err := writeBelow(root, f.Path, f.Content, os.FileMode(f.Mode)); err != nil {
			return err
		}
	}
	return os.Chmod(filepath.Join(root, "root/.ssh"), 0o700)
}

func networkFile(h Host, l *Lab) string {
	match := "Name=host0"
	if h.Machine {
		match = "Driver=virtio_net" // the kernel and udev choose its name
	}
	text := "[Match]\n" + match + "\n\n[Network]\nIPv6AcceptRA=no\n"
	if h.Address.Is4() {
		text += fmt.Sprintf("Address=%s/24\nGateway=%s\n", h.Address, l.Gateway())
	}
	if !l.hasIPv6() {
		return text + "LinkLocalAddressing=no\n"
	}
	return text + fmt.Sprintf("Address=%s/64\nGateway=%s\nIPv6DuplicateAddressDetection=0\n", cmp.Or(h.Second, h.Address), six(l.Gateway()))
}

// mount mounts the host's overlay, unless it is already mounted.
func (l *Lab) mount(h Host) error {
	dir := l.hostDir(h.Name)
	root := filepath.Join(dir, "root")
	if points, err := mountsBelow(root); err != nil || len(points) > 0 {
		return err
	}
	image := cmp.Or(h.Image, l.Image)
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", image, filepath.Join(dir, "upper"), filepath.Join(dir, "work"))
	if err := unix.Mount("quorate-lab", root, "overlay", 0, options); err != nil {
		return fmt.Errorf("mount the overlay file system of %s on %s: %w", h.Name, image, err)
	}
	return nil
}

// rebootLoop restarts the container when its init requests a reboot, which makes systemd-nspawn exit with 133. It first removes the old
// cgroups, which would delay the kubelet, and the old link, which would delay the container.
//
//go:embed reboot.sh
var rebootLoop string

// boot starts a host, which outlives this process.
func (l *Lab) boot(ctx context.Context, h Host) error {
	if err := l.sweep(ctx, h); err != nil {
		return err
	}
	prefix, err := enterCgroups(cgroupName(l.Subnet, h.Name))
	if err != nil {
		return err
	}
	var argv []string
	if h.Machine {
		argv, err = l.qemu(ctx, h)
		argv = append(prefix, argv...)
	} else {
		err = l.mount(h)
		loop := []string{"sh", "-c", rebootLoop, "quorate-lab", linkName(l.Subnet, h.Name), cgroupName(l.Subnet, h.Name)}
		argv = slices.Concat(loop, prefix, l.nspawn(h))
	}
	if err != nil {
		return err
	}
	console, err := os.Create(l.ConsoleLog(h.Name))
	if err != nil {
		return err
	}
	defer console.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), nspawnEnv()...)
	cmd.Stdout, cmd.Stderr = console, console
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start it: %w", err)
	}
	p, err := findProcess(cmd.Process.Pid)
	go cmd.Wait() // reaps it if it exits before this process does
	if err != nil {
		return fmt.Errorf("start it: it exited immediately: %s", l.consoleTail(h.Name))
	}
	return writeJSON(l.processFile(h.Name), p)
}

func (l *Lab) nspawn(h Host) []string {
	dir := l.hostDir(h.Name)
	args := []string{
		"systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit", "--capability=all",
		"--directory=" + filepath.Join(dir, "root"),
		"--machine=" + machineName(l.Subnet, h.Name), "--hostname=" + h.Name,
		"--network-bridge=" + bridgeName(l.Subnet),
		"--resolv-conf=off", "--timezone=off", "--link-journal=no",
		"--console=read-only", // an unread pty fills up, and then power-off hangs
		"--kill-signal=SIGRTMIN+3",
	}
	for _, sub := range ownFolders {
		if l.Seed != "" || sub != "quorate" { // without a store, apply creates this directory, as on real hosts
			args = append(args, "--bind="+filepath.Join(dir, sub)+":/var/lib/"+sub)
		}
	}
	if l.Seed != "" {
		args = append(args, "--bind-ro="+strings.ReplaceAll(l.Seed, ":", `\:`)+":"+SeedPath)
	}
	return args
}

func nspawnEnv() []string {
	version := "0"
	if all, err := hierarchies(); err == nil && unified(all) {
		version = "1"
	}
	return []string{
		"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=" + version,
		"SYSTEMD_NSPAWN_USE_CGNS=1",
		"SYSTEMD_NSPAWN_API_VFS_WRITABLE=network", // more would make networkd wait for udev
		"SYSTEMD_SECCOMP=0",
	}
}

// awaitSSH waits until an SSH login to the host succeeds.
func (l *Lab) awaitSSH(ctx context.Context, h Host, config *ssh.ClientConfig) error {
	limit := bootLimit
	if h.Machine {
		limit = machineLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		err := trySSH(ctx, h, config)
		if err == nil {
			return nil
		}
		if !l.Running(h.Name) {
			return fmt.Errorf("%s: it exited while booting: %s", h.Name, l.consoleTail(h.Name))
		}
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			return fmt.Errorf("%s: wait for ssh: %w (last: %v); its console ends with: %s", h.Name, ctx.Err(), err, l.consoleTail(h.Name))
		}
	}
}

func trySSH(ctx context.Context, h Host, config *ssh.ClientConfig) error {
	addr := net.JoinHostPort(h.Address.String(), "22")
	dialer := net.Dialer{Timeout: 500 * time.Millisecond}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	c, _, _, err := ssh.NewClientConn(conn, addr, config)
	if err != nil {
		return err
	}
	return c.Close()
}

// newKey generates an SSH key pair, with the private key in PEM.
func newKey(comment string) (private string, public ssh.PublicKey, err error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return "", nil, err
	}
	block, err := ssh.MarshalPrivateKey(key, comment)
	if err != nil {
		return "", nil, err
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return "", nil, err
	}
	return string(pem.EncodeToMemory(block)), signer.PublicKey(), nil
}

func (l *Lab) processFile(host string) string { return filepath.Join(l.hostDir(host), "process.json") }

// process returns the process that runs the host, and false if the host is powered off.
func (l *Lab) process(host string) (process, bool) {
	var p process
	if err := readJSON(l.processFile(host), &p); err != nil {
		return process{}, false
	}
	return p, p.alive()
}

func (l *Lab) consoleTail(host string) string {
	text, err := os.ReadFile(l.ConsoleLog(host))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-5):], "; ")
}
