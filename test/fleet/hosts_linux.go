package fleet

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	_ "embed"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/util/wait"
)

//go:embed respond.sh
var respond string

// Hosts are sshd processes on a bridge, each in its own network and PID namespace. The namespaces have no names, so the kernel
// removes them and their links once this process has ended and their TCP connections have timed out.
type Hosts struct {
	Dir        string // for their files
	Bridge     string // a /24
	KeyFile    string // the private key that may log in
	KnownHosts string // their host keys are appended to it

	running   map[string]*exec.Cmd // by address
	listeners []net.Listener
	link      *link
}

// StartWorker starts a host that replays its response after some time. A real host has its own CPUs for a login, and these share
// quorate's. So sshd uses the key exchange that costs it least, and does not execute itself again for each connection (-r).
func (h *Hosts) StartWorker(ctx context.Context, address string, after time.Duration) error {
	dir := filepath.Join(h.Dir, address)
	command := fmt.Sprintf(". %[1]s/respond.sh %[1]s %.3f", dir, after.Seconds())
	pid, err := h.start(ctx, []string{address}, command, "-r", "-o", "KexAlgorithms=ecdh-sha2-nistp256")
	if err != nil {
		return err
	}
	return cmp.Or(os.WriteFile(dir+"/respond.sh", []byte(respond), 0o600), syscall.Mkfifo(dir+"/silent", 0o600),
		os.MkdirAll(cgroup(), 0o755), os.WriteFile(cgroup()+"/cgroup.procs", []byte(pid), 0o644))
}

// SetResponse sets what a worker replays from now on.
func (h *Hosts) SetResponse(address string, r Response) error {
	var text strings.Builder
	for name, section := range r {
		if name != "now" {
			fmt.Fprintf(&text, "%s\n%s\x00", name, section)
		}
	}
	return os.WriteFile(filepath.Join(h.Dir, address, "response"), []byte(text.String()), 0o600)
}

// cgroup returns the cgroup of all workers. Real workers have their own CPUs; the group makes these compete with quorate as one process,
// not as hundreds.
func cgroup() string {
	if _, err := os.Stat("/sys/fs/cgroup/cpu"); err == nil { // version 1
		return "/sys/fs/cgroup/cpu/quorate-fleet"
	}
	return "/sys/fs/cgroup/quorate-fleet"
}

// StartBastion starts a host that only forwards connections, and connects this machine to it over a delayed link. near is this machine's
// address on that link, and far is the bastion's.
func (h *Hosts) StartBastion(ctx context.Context, address, near, far string, roundTrip time.Duration) error {
	pid, err := h.start(ctx, []string{address, far}, "false")
	if err != nil {
		return err
	}
	here, there := h.Bridge+"-near", h.Bridge+"-far"
	if h.link, err = newLink(here, there, roundTrip/2); err != nil {
		return err
	}
	up := func(dev, local, peer string) []string {
		return []string{"address add " + local + " peer " + peer + " dev " + dev, "link set " + dev + " addrgenmode none",
			"link set " + dev + " txqueuelen 10000 up"}
	}
	return cmp.Or(ip(ctx, "", append(up(here, near, far), "link set "+there+" netns "+pid)...), ip(ctx, pid, up(there, far, near)...))
}

// start runs an sshd with OpenSSH's default limits, and waits until it listens. The first address is that on the bridge.
func (h *Hosts) start(ctx context.Context, addresses []string, command string, options ...string) (pid string, err error) {
	address, files := addresses[0], map[string]string{}
	dir := filepath.Join(h.Dir, address)
	if files["host_key"], files["authorized_keys"], err = h.keys(addresses); err != nil {
		return "", err
	}
	// SHLVL keeps bash from reading this machine's .bashrc.
	files["sshd_config"] = fmt.Sprintf("AddressFamily inet\nHostKey %[1]s/host_key\nAuthorizedKeysFile %[1]s/authorized_keys\n"+
		"StrictModes no\nPasswordAuthentication no\nPermitUserRC no\nPidFile none\nSetEnv SHLVL=1\nForceCommand %[2]s\n", dir, command)
	err = cmp.Or(os.MkdirAll(dir, 0o700), os.MkdirAll("/run/sshd", 0o755))
	for name, text := range files {
		err = cmp.Or(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	cmd := exec.Command("/usr/sbin/sshd", append(options, "-D", "-f", dir+"/sshd_config", "-E", dir+"/log")...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	if err != nil {
		return "", err
	} else if err := cmd.Start(); err != nil {
		return "", fmt.Errorf("%w; install openssh-server", err)
	}
	if h.running == nil {
		h.running = map[string]*exec.Cmd{}
	}
	h.running[address], pid = cmd, strconv.Itoa(cmd.Process.Pid)
	port := "qfleet" + pid
	err = cmp.Or(ip(ctx, "", "link add "+port+" master "+h.Bridge+" type veth peer name eth0 netns "+pid,
		"link set "+port+" addrgenmode none", "link set "+port+" up"),
		ip(ctx, pid, "address add "+address+"/24 dev eth0", "link set eth0 addrgenmode none", "link set eth0 up"))
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for err == nil && count(dir+"/log", "Server listening") == 0 {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			log, _ := os.ReadFile(dir + "/log")
			return "", fmt.Errorf("sshd on %s does not listen: %s", address, log)
		}
	}
	return pid, err
}

// keys generates a host key and records it for some addresses. It also returns the public key that may log in.
func (h *Hosts) keys(addresses []string) (hostKey, authorized string, err error) {
	private, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	block, errPrivate := ssh.MarshalPrivateKey(private, "")
	key, errPublic := ssh.NewPublicKey(&private.PublicKey)
	known, _ := os.ReadFile(h.KnownHosts) // it may be new
	text, errRead := os.ReadFile(h.KeyFile)
	user, errParse := ssh.ParsePrivateKey(text)
	if err := cmp.Or(errPrivate, errPublic, errRead, errParse); err != nil {
		return "", "", err
	}
	for _, a := range addresses {
		known = append(known, knownhosts.Line([]string{net.JoinHostPort(a, "22")}, key)+"\n"...)
	}
	return string(pem.EncodeToMemory(block)), string(ssh.MarshalAuthorizedKey(user.PublicKey())), os.WriteFile(h.KnownHosts, known, 0o600)
}

// ip runs commands of ip(8) in the network namespace of a process, or in this one if pid is "".
func ip(ctx context.Context, pid string, commands ...string) error {
	argv := []string{"ip", "-batch", "-"}
	if pid != "" {
		argv = append([]string{"nsenter", "--net", "--target", pid}, argv...)
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

// Logins returns how many logins a host has accepted so far.
func (h *Hosts) Logins(address string) int {
	return count(filepath.Join(h.Dir, address, "log"), "Accepted publickey")
}

// Commands returns how many commands a worker has been sent so far.
func (h *Hosts) Commands(address string) int {
	return count(filepath.Join(h.Dir, address, "commands"), "\n")
}

// Traffic returns how many bytes have been sent to the bastion so far, and how many have come back.
func (h *Hosts) Traffic() (sent, received int64) {
	return h.link.bytes[0].Load(), h.link.bytes[1].Load()
}

// CPU returns the CPU time that the sshds, including the bastion's, have spent on connections that have ended.
func (h *Hosts) CPU() (sum time.Duration) {
	for _, cmd := range h.running {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid)) // it may have been replaced
		if fields := strings.Fields(string(stat)); len(fields) > 16 {
			for _, field := range fields[13:17] { // its own user and system time, and its children's
				ticks, _ := strconv.Atoi(field)
				sum += time.Duration(ticks) * 10 * time.Millisecond
			}
		}
	}
	return sum
}

func count(file, text string) int {
	all, _ := os.ReadFile(file) // it is created with its first line
	return strings.Count(string(all), text)
}

// Stop ends all hosts.
func (h *Hosts) Stop() error {
	for _, cmd := range h.running {
		_ = cmd.Process.Kill() // it may have exited
	}
	for _, cmd := range h.running {
		_ = cmd.Wait() // it was killed
	}
	for _, l := range h.listeners {
		_ = l.Close() // nothing is written
	}
	if h.link != nil {
		h.link.close()
	}
	if err := os.Remove(cgroup()); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
