package cli

import (
	"fmt"
	"io"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/seconds"
)

// connect creates the connection to a host. Tests replace it.
var connect = host.New

// target identifies the cluster that a command works on, and how to connect to its hosts.
type target struct {
	restores bool // the command restores a snapshot, so new hosts may need more binaries

	file      string
	text      []byte                   // if not nil, it is used instead of reading that file
	sum       string                   // SHA-256 of the file that was read, in hex
	place     func(path string) string // returns the position of a key in that file
	acceptNew bool
	paces     map[string]*host.Pace // by jump host
	bastions  host.Bastions
	lookups   host.Lookups
	passwords host.Passwords
	models    []host.Endpoint // see host.Config
	cluster   string          // see host.Config
}

func (t *target) flags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&t.file, "file", "f", "cluster.yaml", "the cluster file; - is stdin")
	cmd.Flags().BoolVar(&t.acceptNew, "accept-new", false, acceptNewUsage)
}

// identifyBy makes the name in --host stand for the cluster. An IP address cannot, because another site may have it too.
func (t *target) identifyBy(address string) {
	if _, err := netip.ParseAddr(address); err != nil {
		t.cluster = address
	}
}

var descriptorPath = regexp.MustCompile(`^(-|/dev/stdin|/(dev|proc/[^/]+)/fd/\d+)$`)

// identifyByFile makes the file's path and the cluster's name stand for the cluster. That of a pipe or a descriptor says nothing.
func (t *target) identifyByFile(name string) {
	if info, err := os.Stat(t.file); err == nil && info.Mode().IsRegular() && !descriptorPath.MatchString(t.file) {
		t.cluster = originOf(t).File + " " + name
	}
}

// session holds a cluster file, along with the artifacts, connections and engine for working on its cluster.
type session struct {
	target *target
	file   *spec.Cluster
	origin origin
	arts   goal.Artifacts
	hosts  map[model.HostID]host.Host
	engine *engine.Engine
	errOut io.Writer

	watcher *watcher // of the current run
}

// close closes the connections, and warns about any unexpected output from the hosts.
func (s *session) close() {
	for _, id := range slices.Sorted(maps.Keys(s.hosts)) {
		if noise, found := host.Noise(s.hosts[id]); found {
			fmt.Fprintln(s.errOut, "warning:", noise)
		}
		_ = s.hosts[id].Close() // there are no pending writes
	}
}

// open reads the cluster file, gets the artifacts and prepares the connections.
func (t *target) open(cmd *cobra.Command, get artifactLoader) (*session, error) {
	file, warnings, err := t.read(cmd, spec.LoadBytes)
	if err != nil {
		return nil, err
	}
	warn(cmd, warnings)
	s := &session{target: t, file: file, origin: originOf(t), hosts: map[model.HostID]host.Host{}, errOut: cmd.ErrOrStderr()}
	source, err := s.source()
	if err != nil {
		return nil, err
	}
	if s.arts, err = get(cmd, t, file); err != nil {
		return nil, err
	}
	source.Inputs, err = revision.InputsDigest(file, s.arts.Manifest, s.arts.Patches)
	if err != nil {
		return nil, err
	}
	previous := previousAddresses(file, s.origin.File)
	t.identifyByFile(file.Metadata.Name)
	for _, h := range file.Spec.Hosts {
		if h.Has(spec.RoleControlPlane) {
			t.models = append(t.models, host.Endpoint{Name: h.Name, Address: h.Address})
		}
	}
	for _, h := range file.Spec.Hosts {
		config := t.config(cmd, file, h)
		config.PreviousAddress = previous[h.Name]
		s.hosts[model.HostID(h.Name)] = connect(config)
	}
	s.engine = engine.New(file, s.arts, s.hosts)
	s.engine.Source = source
	s.engine.KeepVersions(func(file *spec.Cluster, arts goal.Artifacts) { s.file, s.arts = file, arts })
	s.engine.OnSlowHosts(func(late []model.HostID, most time.Duration) {
		fmt.Fprintf(s.errOut, "Still waiting for %s (gives up after %s without progress)\n", plan.Hosts(late), seconds.Seconds(most))
	})
	s.engine.SetConnector(func(d kubeapi.Departed) host.Host {
		return connect(t.config(cmd, file, spec.Host{Name: d.Name, Address: d.Address}))
	})
	return s, nil
}

// source describes the copy of the cluster file that was just read.
func (s *session) source() (revision.Source, error) {
	text, err := spec.Marshal(spec.Redacted(s.file))
	from := revision.Source{User: s.origin.By, Path: s.origin.File, Digest: revision.Digest(text), Read: time.Now().UTC()}
	from.Machine, _ = os.Hostname() // the user and the path identify it well enough
	if info, err := os.Stat(s.target.file); err == nil && info.Mode().IsRegular() {
		from.Modified = info.ModTime()
	}
	return from, err
}

// observe opens a session and observes the cluster.
func (t *target) observe(cmd *cobra.Command, get artifactLoader) (*session, *observe.Observation, error) {
	s, err := t.open(cmd, get)
	if err != nil {
		return nil, nil, err
	}
	ob, err := s.engine.Observe(cmd.Context())
	if err != nil {
		s.close()
		return nil, nil, err
	}
	return s, ob, nil
}

func (t *target) config(cmd *cobra.Command, file *spec.Cluster, h spec.Host) host.Config {
	ssh := file.HostSSH(h)
	c := host.Config{Name: h.Name, Address: h.Address, Port: ssh.Port, User: ssh.User, KeyFile: ssh.KeyFile, PasswordFile: ssh.PasswordFile,
		KnownHostsFile: ssh.KnownHostsFile, Jump: ssh.Jump, JumpPasswordFile: ssh.JumpPasswordFile, SudoPasswordFile: ssh.SudoPasswordFile}
	if t.paces == nil {
		t.paces = map[string]*host.Pace{}
	}
	if t.paces[c.Jump] == nil {
		t.paces[c.Jump] = &host.Pace{}
	}
	c.Pace, c.Bastions, c.Lookups = t.paces[c.Jump], &t.bastions, &t.lookups
	c.Passwords = &t.passwords
	c.Models = t.models
	c.Cluster = t.cluster
	if cache, err := os.UserCacheDir(); err == nil {
		c.CacheDir = filepath.Join(cache, "quorate", "ssh-logins")
	}
	if _, is := terminalOf(cmd); is {
		c.AskPassword = func(prompt string) (string, error) { return askSecret(cmd, prompt) }
	}
	if t.acceptNew {
		c.Confirm = func(name, fingerprint string) (bool, error) {
			if isSet(cmd, "yes") {
				fmt.Fprintf(cmd.ErrOrStderr(), "recording the new host key of %s: %s\n", name, fingerprint)
				return true, nil
			}
			return ask(cmd, fmt.Sprintf("%s presents the unknown host key %s. Accept it?", name, fingerprint))
		}
	}
	return c
}
