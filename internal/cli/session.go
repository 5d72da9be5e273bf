package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/seconds"
)

// connect creates the connection to a host. Tests replace it.
var connect = host.New

// target identifies the cluster that a command works on, and how to connect to its hosts.
type target struct {
	restores bool // the command restores a snapshot, so new hosts may need more binaries

	file      string
	sum       string                   // SHA-256 of the file that was read, in hex
	place     func(path string) string // returns the position of a key in that file
	acceptNew bool
	paces     map[string]*host.Pace // by jump host
	bastions  host.Bastions
	lookups   host.Lookups
}

func (t *target) flags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&t.file, "file", "f", "cluster.yaml", "the cluster file; - is stdin")
	cmd.Flags().BoolVar(&t.acceptNew, "accept-new", false, "ask about unknown SSH host keys and record those you accept")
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

// getting is a function that provides as much of a session's artifacts as its command needs.
type getting func(*cobra.Command, *target, *spec.Cluster) (goal.Artifacts, error)

// open reads the cluster file, gets the artifacts and prepares the connections.
func (t *target) open(cmd *cobra.Command, get getting) (*session, error) {
	file, warnings, err := t.read(cmd, spec.LoadBytes)
	if err != nil {
		return nil, err
	}
	warn(cmd, warnings)
	s := &session{target: t, file: file, origin: originOf(t), hosts: map[model.HostID]host.Host{}, errOut: cmd.ErrOrStderr()}
	if s.arts, err = get(cmd, t, file); err != nil {
		return nil, err
	}
	previous := previousAddresses(file, s.origin.File)
	for _, h := range file.Spec.Hosts {
		config := t.config(cmd, file, h)
		config.PreviousAddress = previous[h.Name]
		s.hosts[model.HostID(h.Name)] = connect(config)
	}
	s.engine = engine.New(file, s.arts, s.hosts)
	s.engine.OnSlowHosts(func(late []model.HostID, most time.Duration) {
		fmt.Fprintf(s.errOut, "Still waiting for %s (gives up after %s)\n", plan.Hosts(late), seconds.Seconds(most))
	})
	s.engine.SetConnector(func(d kubeapi.Departed) host.Host {
		return connect(t.config(cmd, file, spec.Host{Name: d.Name, Address: d.Address}))
	})
	return s, nil
}

// look opens a session and observes the cluster.
func (t *target) look(cmd *cobra.Command, get getting) (*session, *observe.Observation, error) {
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

// maxManifest is the size limit for a pod network manifest, in bytes. The known plugins' manifests are a tenth of that.
const maxManifest = 4 << 20

// noArtifacts provides only the versions and secrets, for commands that observe but do not plan.
func noArtifacts(_ *cobra.Command, _ *target, file *spec.Cluster) (goal.Artifacts, error) {
	v, err := goal.VersionsOf(file)
	if err != nil {
		return goal.Artifacts{}, usageError{err}
	}
	a := goal.Artifacts{Versions: v}
	return a, secrets(file, &a)
}

// secrets reads the VRRP password and the CA key, if the file refers to them. They are held in memory only.
func secrets(file *spec.Cluster, a *goal.Artifacts) (err error) {
	if a.VRRPPassword, err = vrrpPassword(file); err != nil || file.Spec.PKI.CAKeyFile == "" {
		return err
	}
	if a.CAKey, err = localfile.ReadSecret(file.Spec.PKI.CAKeyFile); err != nil {
		return usageError{fmt.Errorf("spec.pki.caKeyFile: %w", err)}
	}
	a.CAKey = localfile.Text(a.CAKey)
	return nil
}

// vrrpPassword returns the contents of spec.loadBalancer.vip.passwordFile.
func vrrpPassword(file *spec.Cluster) (string, error) {
	vip := file.Spec.LoadBalancer.VIP
	if vip == nil || vip.PasswordFile == "" {
		return "", nil
	}
	secret, err := localfile.ReadSecret(vip.PasswordFile)
	text := strings.TrimSpace(string(localfile.Text(secret)))
	if err == nil {
		err = spec.CheckVRRPPassword(text)
	}
	if err != nil {
		return "", usageError{fmt.Errorf("spec.loadBalancer.vip.passwordFile: %w", err)}
	}
	return text, nil
}

// named provides only the names and versions of the artifacts, which is all that a plan needs. It builds and downloads no binaries or
// images.
func named(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	return identified(cmd, t, file, func(_ string, err error) error { return err })
}

// told is like named, for status: if something such as quorate-lb is unavailable for comparison, it prints a note instead of failing.
func told(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	return identified(cmd, t, file, func(name string, err error) error {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: a change shown below for %s may not be a real one: %v\n", name, err)
		return nil
	})
}

// identified implements named and told. It calls without for anything that is unavailable, and fails if that returns an error.
func identified(cmd *cobra.Command, t *target, file *spec.Cluster, without func(string, error) error) (goal.Artifacts, error) {
	a, err := noArtifacts(cmd, t, file)
	if err != nil {
		return a, err
	}
	if err = readBuckets(file, &a); err != nil && without("the maintenance timer", err) != nil {
		return a, err
	}
	for _, arch := range file.Spec.CPUArchs() {
		built := a.For(arch)
		for _, name := range artifact.Flavour(file.Spec.Kubernetes.Flavour, false).Binaries {
			built.Binaries = append(built.Binaries, artifact.File{Name: name})
		}
		for _, name := range goal.OwnBinaries(file) {
			store, err := artifact.OpenStore("")
			if err != nil {
				return a, err
			}
			own, unbuilt, err := artifact.OwnName(store, name, arch)
			if err != nil {
				own, err = artifact.File{Name: name}, without(name, err)
			}
			if err != nil {
				return a, err
			}
			built.Binaries = append(built.Binaries, own)
			sayUnbuilt(cmd, own, unbuilt)
		}
	}
	if err = t.ownFiles(cmd.Context(), file, &a); err != nil && !errors.As(err, new(usageError)) {
		err = without("the network plugin", err)
	}
	return a, err
}

// sayUnbuilt prints a note if apply would first build one of quorate's own binaries, along with what the plan assumes about it.
func sayUnbuilt(cmd *cobra.Command, f artifact.File, tree string) {
	by := "this plan assumes the most recent build"
	if f.SHA256 == "" {
		by = "this plan assumes that it is new"
	}
	if tree != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s was not found next to quorate; apply first builds it from %s; %s\n", f.Name, tree, by)
	}
}

// manifest reads the user's own pod network manifest, if there is one.
func manifest(file *spec.Cluster) ([]byte, error) {
	cni := file.Spec.Network.CNI
	if cni == spec.CNIBridge || cni == spec.CNINone || file.Spec.Network.HasPlugin() {
		return nil, nil
	}
	text, err := localfile.Read(cni, maxManifest)
	if err == nil {
		text, err = spec.Manifest(cni, text)
	}
	if err != nil {
		return nil, usageError{fmt.Errorf("spec.network.cni: %w", err)}
	}
	return text, nil
}

// ownFiles loads the user's manifest and patches that the cluster file refers to, and the manifest of its network plugin.
func (t *target) ownFiles(ctx context.Context, file *spec.Cluster, a *goal.Artifacts) (err error) {
	if a.Manifest, err = manifest(file); err != nil {
		return err
	}
	if a.Patches, err = spec.LoadPatches(file.Spec.PatchesFolder); err != nil {
		return usageError{err}
	}
	_, err = t.plugin(ctx, file, a)
	return err
}
