package lab

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/apt"
)

// cacheDir returns the directory of cached images.
func cacheDir() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find the cache directory: %w", err)
	}
	return filepath.Join(cache, "quorate", "lab"), nil
}

// image returns the directory of the recipe's base image: a container file system, or a VM's kernel and disk. It builds the image from
// Debian packages on first use.
func (r recipe) image(ctx context.Context, o Options) (string, error) {
	dir, err := cacheDir()
	if err != nil {
		return "", err
	}
	image := filepath.Join(dir, "image-"+r.digest())
	if _, err := os.Stat(image); err == nil {
		return image, nil
	}
	held, err := lockFile(ctx, filepath.Join(dir, "image.lock"), unix.LOCK_EX)
	if err != nil {
		return "", err
	}
	defer held.release()
	if _, err := os.Stat(image); err == nil { // another builder was faster
		return image, nil
	}
	// The lock is held, so any partial build belongs to a killed run.
	stale, _ := filepath.Glob(filepath.Join(dir, "build-*"))
	for _, s := range stale {
		if err := removeTree(s); err != nil {
			return "", fmt.Errorf("remove a half-built image: %w", err)
		}
	}
	build := filepath.Join(dir, "build-"+r.digest())
	start := time.Now()
	what := "the container file system"
	if r.Disk != "" {
		what = "the virtual machine disk"
	}
	o.say("image: building %s with Debian %s; this happens once and takes a minute or two", what, r.Suite)
	root := build
	if r.Disk != "" {
		root = filepath.Join(build, "root")
	}
	err = r.build(ctx, root, o)
	if err == nil && r.Disk != "" {
		err = r.toDisk(ctx, build, root)
	}
	if err != nil {
		removeTree(build)
		return "", fmt.Errorf("build image: %w", err)
	}
	if err := os.Rename(build, image); err != nil {
		return "", fmt.Errorf("save image: %w", err)
	}
	o.say("image: built in %s", time.Since(start).Round(time.Second))
	return image, nil
}

func (r recipe) build(ctx context.Context, root string, o Options) error {
	if err := os.MkdirAll(root, 0o755); err != nil {
		return err
	}
	if err := r.install(ctx, root, o); err != nil {
		return err
	}
	for _, pattern := range r.Remove {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			return err
		}
		for _, path := range found {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	for _, f := range r.Files {
		if err := writeBelow(root, f.Path, f.Content, os.FileMode(f.Mode)); err != nil {
			return err
		}
	}
	for _, change := range []struct {
		verb  string
		units []string
	}{{"enable", r.Enable}, {"disable", r.Disable}, {"mask", r.Mask}} {
		if len(change.units) == 0 {
			continue
		}
		args := append([]string{root, "systemctl", "--quiet", change.verb}, change.units...)
		if _, err := run(ctx, nil, "chroot", args...); err != nil {
			return err
		}
	}
	for _, line := range r.Run {
		if _, err := run(ctx, nil, "unshare", "--net", "--mount", "chroot", root, "sh", "-ec", line); err != nil {
			return err
		}
	}
	return nil
}

// installer returns the command that bootstraps a Debian system. Both take the same arguments; mmdebstrap is several times faster.
func installer() string {
	if _, err := exec.LookPath("mmdebstrap"); err == nil {
		return "mmdebstrap"
	}
	return "debootstrap"
}

// install installs the packages. It runs in its own namespaces, so that its mounts and any service that a package starts end with it.
func (r recipe) install(ctx context.Context, root string, o Options) error {
	mirror := apt.Mirror("/etc/apt", r.Suite)
	cmd := exec.CommandContext(ctx, "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
		installer(), "--variant=minbase", "--arch="+r.Arch, "--keyring="+apt.Keyring,
		"--include="+strings.Join(r.Packages, ","), r.Suite, root, mirror)
	cmd.Env = append(os.Environ(), "LC_ALL=C", "DEBIAN_FRONTEND=noninteractive")
	if proxy := aptProxy(ctx); proxy != "" && os.Getenv("http_proxy") == "" {
		cmd.Env = append(cmd.Env, "http_proxy="+proxy)
	}
	// The installer must not outlive this process and interfere with the next build. Pdeathsig fires when the parent thread exits, so
	// lock the thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", installer(), err)
	}
	var last []string
	var said time.Time
	for lines := bufio.NewScanner(out); lines.Scan(); {
		line := lines.Text()
		if last = append(last, line); len(last) > 20 {
			last = last[1:]
		}
		if text, ok := strings.CutPrefix(line, "I: "); ok && time.Since(said) > time.Second {
			o.say("image: %s", text)
			said = time.Now()
		}
	}
	if err := cmd.Wait(); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return fmt.Errorf("%s from %s: %w: %s", installer(), mirror, err, strings.Join(last, "\n"))
	}
	return nil
}

// aptProxy returns the proxy that this machine's apt uses, if any.
func aptProxy(ctx context.Context) string {
	out, err := run(ctx, nil, "apt-config", "shell", "proxy", "Acquire::http::Proxy")
	if err != nil {
		return "" // not a Debian machine
	}
	return strings.Trim(strings.TrimPrefix(strings.TrimSpace(out), "proxy="), "'")
}

// writeBelow writes a file under root, creating its parent directories.
func writeBelow(root, path, content string, mode os.FileMode) error {
	full := filepath.Join(root, path)
	if err := os.MkdirAll(filepath.Dir(full), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(full, []byte(content), mode); err != nil {
		return err
	}
	return os.Chmod(full, mode) // override the umask
}
