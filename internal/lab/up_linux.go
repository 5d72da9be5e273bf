package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// Up creates a lab and returns when root can log in to every host. It first removes the leftovers of a killed run with the same name. On
// an error or cancellation, it removes whatever it has created.
func Up(ctx context.Context, o Options) (_ *Lab, err error) {
	planned, err := checkOptions(ctx, o)
	if err != nil {
		return nil, err
	}
	images, err := imagesFor(ctx, o, planned)
	if err != nil {
		return nil, err
	}
	held, err := labLock(ctx, o.Name, unix.LOCK_EX)
	if err != nil {
		return nil, err
	}
	defer held.releaseLab(o.Name)
	if err := makeRoom(ctx, o); err != nil {
		return nil, err
	}
	l, err := found(ctx, o, images)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			o.say("removing what was created so far")
			err = errors.Join(err, l.destroy(context.WithoutCancel(ctx)))
		}
	}()
	if err := l.plugNetwork(ctx); err != nil {
		return nil, err
	}
	if err := l.bootAll(ctx, o); err != nil {
		return nil, err
	}
	if err := l.writeClusterFile(o); err != nil {
		return nil, err
	}
	l.Phase = phaseUp
	return l, l.save()
}

// checkOptions returns the hosts that o asks for, if this machine can run them.
func checkOptions(ctx context.Context, o Options) ([]Host, error) {
	if err := checkName(o.Name); err != nil {
		return nil, err
	}
	planned, err := planHosts(o, 0)
	if err != nil {
		return nil, err
	}
	if err := checkMachine(o); err != nil {
		return nil, err
	}
	if o.CloudImage != "" {
		_, err = inspectDisk(ctx, planned[0].CloudImage)
	}
	return planned, err
}

// BuildImages builds the hosts' file systems ahead of Up, which otherwise builds them itself.
func BuildImages(ctx context.Context, o Options) error {
	planned, err := checkOptions(ctx, o)
	for i := 0; err == nil && i < len(planned); i++ {
		_, err = planned[i].recipe().image(ctx, o)
	}
	return err
}

// imagesFor builds the hosts' base images if necessary, and returns their directories by recipe digest.
func imagesFor(ctx context.Context, o Options, hosts []Host) (map[string]string, error) {
	images := map[string]string{}
	for _, h := range hosts {
		r := h.recipe()
		if images[r.digest()] != "" {
			continue
		}
		image, err := r.image(ctx, o)
		if err != nil {
			return nil, err
		}
		images[r.digest()] = image
		if !h.Machine {
			continue
		}
		if works, err := kvmWorks(ctx, image); err != nil {
			return nil, err
		} else if !works {
			o.say("KVM does not work here, so virtual machines are emulated and slow")
		}
	}
	return images, nil
}

// makeRoom removes the leftovers of a killed run with this name. It fails if that lab is still alive.
func makeRoom(ctx context.Context, o Options) error {
	old, err := readLab(o.Name)
	if err == nil && !old.dead() {
		return fmt.Errorf("lab %s is already up, %s; next: quorate lab down %s", o.Name, old.File, o.Name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(filepath.Join(stateRoot, o.Name)); err != nil {
			return nil
		}
	}
	o.say("%s: cleaning up after a previous run", o.Name)
	if err != nil {
		return destroyUnknown(ctx, o.Name)
	}
	return old.destroy(ctx)
}

// found establishes a new lab: it chooses the subnet and writes lab.json. That happens before anything else is created, so any resource
// without that file is an orphan.
func found(ctx context.Context, o Options, images map[string]string) (*Lab, error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("find the directory for %s.yaml: %w", o.Name, err)
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory: cannot write %s.yaml there", dir, o.Name)
	}
	if o.Seed != "" {
		if o.Seed, err = filepath.Abs(o.Seed); err != nil {
			return nil, fmt.Errorf("find the artifact store: %w", err)
		}
		if info, err := os.Stat(o.Seed); err != nil || !info.IsDir() {
			return nil, fmt.Errorf("the artifact store %s is not a directory", o.Seed)
		}
	}
	all, err := allLabsLock(ctx)
	if err != nil {
		return nil, err
	}
	defer all.release()
	labs, _, err := readLabs()
	if err != nil {
		return nil, err
	}
	used := map[int]bool{}
	for _, l := range labs {
		used[l.Subnet] = true
	}
	taken, err := takenPrefixes()
	if err != nil {
		return nil, err
	}
	subnet, err := chooseSubnet(used, taken)
	if err != nil {
		return nil, err
	}
	l := &Lab{
		Name: o.Name, Subnet: subnet, Seed: o.Seed, Created: time.Now().UTC().Truncate(time.Second), Phase: phaseStarting,
		Kubernetes: o.Kubernetes, Versions: o.Versions, Source: o.Source, swap: hasSwap(),
		File:    filepath.Join(dir, o.Name+".yaml"),
		KeyFile: filepath.Join(dir, o.Name+".key"),
		Known:   filepath.Join(dir, o.Name+".known_hosts"),
	}
	if l.Hosts, err = planHosts(o, subnet); err != nil {
		return nil, err
	}
	for i := range l.Hosts {
		l.Hosts[i].Image = images[l.Hosts[i].recipe().digest()]
	}
	if err := errors.Join(loadModules(ctx), raiseSettings()); err != nil {
		return nil, fmt.Errorf("change the machine's kernel settings: %w", err)
	}
	if err := os.MkdirAll(l.dir(), 0o755); err != nil {
		return nil, err
	}
	return l, l.save()
}

func (l *Lab) bootAll(ctx context.Context, o Options) error {
	private, public, err := newKey("quorate lab " + l.Name)
	if err != nil {
		return fmt.Errorf("generate ssh key: %w", err)
	}
	authorized := string(ssh.MarshalAuthorizedKey(public))
	signer, err := ssh.ParsePrivateKey([]byte(private))
	if err != nil {
		return err
	}
	var known strings.Builder
	g, gctx := errgroup.WithContext(ctx)
	for _, h := range l.Hosts {
		hostPrivate, hostPublic, err := newKey("root@" + h.Name)
		if err != nil {
			return fmt.Errorf("generate the ssh key for %s: %w", h.Name, err)
		}
		fmt.Fprintf(&known, "%s %s", h.Address, ssh.MarshalAuthorizedKey(hostPublic))
		config := rootLogin(signer, ssh.FixedHostKey(hostPublic))
		g.Go(func() error {
			start := time.Now()
			if err := l.create(gctx, h, hostPrivate, authorized); err != nil {
				return fmt.Errorf("%s: create host: %w", h.Name, err)
			}
			if err := l.boot(gctx, h); err != nil {
				return fmt.Errorf("%s: boot host: %w", h.Name, err)
			}
			if err := l.awaitSSH(gctx, h, config); err != nil {
				return err
			}
			o.say("%s: up at %s after %.1f s", h.Name, h.Address, time.Since(start).Seconds())
			return nil
		})
	}
	err = errors.Join(
		os.WriteFile(l.ownFile("key"), []byte(private), 0o600),
		os.WriteFile(l.ownFile("known_hosts"), []byte(known.String()), 0o644),
		l.give(l.KeyFile, []byte(private), 0o600),
		l.give(l.Known, []byte(known.String()), 0o644),
	)
	return errors.Join(g.Wait(), err)
}

// ownFile returns the path of a file in the lab's state directory. The lab does not rely on the user's copies, which may be deleted.
func (l *Lab) ownFile(name string) string { return filepath.Join(l.dir(), name) }

// writeClusterFile writes NAME.yaml. An existing file with different content may have been edited, so it is renamed to NAME.yaml.old.
func (l *Lab) writeClusterFile(o Options) error {
	text := l.clusterFile()
	if old, err := os.ReadFile(l.File); err == nil && string(old) != string(text) {
		if err := os.Rename(l.File, l.File+".old"); err != nil {
			return fmt.Errorf("back up the old cluster file: %w", err)
		}
		o.say("%s already existed: backed up as %s.old", l.File, filepath.Base(l.File))
	}
	l.FileSum = digestOf(text)
	return l.give(l.File, text, 0o644)
}

// give writes a file for the user. Under sudo, it belongs to the invoking user.
func (l *Lab) give(path string, content []byte, mode os.FileMode) error {
	os.Remove(path) // it may be a link, or have another owner or mode
	if err := os.WriteFile(path, content, mode); err != nil {
		return err
	}
	uid, errU := strconv.Atoi(os.Getenv("SUDO_UID"))
	gid, errG := strconv.Atoi(os.Getenv("SUDO_GID"))
	if errU == nil && errG == nil {
		return os.Chown(path, uid, gid)
	}
	return nil
}

func digestOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
