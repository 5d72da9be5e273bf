package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/localfile"
)

// access holds the options of the kubeconfig command.
type access struct {
	to, user, server, host string
	merge                  bool
	days                   int
	form                   form
}

func kubeconfigCommand() *cobra.Command {
	var a access
	cmd := &cobra.Command{
		Use:   "kubeconfig",
		Short: "Create a kubeconfig with your own client certificate",
		Long: `Issue a client certificate from the cluster's CA, whose key never leaves the control plane
nodes and quorate's memory, and write a kubeconfig for it: to stdout, to a file, or into the
kubeconfig that kubectl uses. The user belongs to the group ` + addon.AdminGroup + `, which has full
access. To restrict all such certificates at once, bind the ClusterRoleBinding of that name to
a more limited role, or delete it.`,
		Example: `  quorate kubeconfig --merge
  quorate kubeconfig --host cp1 --to prod.kubeconfig`,
		Args: cobra.NoArgs,
	}
	a.flags(cmd)
	cmd.Flags().StringVar(&a.user, "user", "", "the user name that appears in audit logs (default: yours)")
	cmd.Flags().IntVar(&a.days, "days", 90, "how long the certificate is valid; it cannot be revoked earlier")
	cmd.AddCommand(userCommand())
	return withSession(cmd, noArtifacts, func(s *session, f form) error {
		a.form = f
		return a.run(cmd, s)
	})
}

// flags adds the flags that all commands which write a kubeconfig share.
func (a *access) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.to, "to", "", "the file to write (mode 0600); by default stdout")
	f.BoolVar(&a.merge, "merge", false, "merge it into $KUBECONFIG or ~/.kube/config")
	f.StringVar(&a.server, "server", "", "a different API server URL, such as https://127.0.0.1:8443")
	f.StringVar(&a.host, "host", "", "connect directly to this control plane node; its certificate is verified against the endpoint's name")
}

func (a access) validate() error {
	switch {
	case a.merge && a.to != "":
		return errors.New("--merge and --to are mutually exclusive")
	case a.server != "" && a.host != "":
		return errors.New("--server and --host are mutually exclusive")
	}
	return nil
}

func (a access) run(cmd *cobra.Command, s *session) error {
	if err := a.validate(); err != nil {
		return usageError{err}
	}
	if a.days < 1 {
		return usageError{fmt.Errorf("--days %d: must be at least 1", a.days)}
	}
	server, serverName, err := a.address(s.file)
	if err != nil {
		return usageError{err}
	}
	name := cmp.Or(a.user, os.Getenv("USER"), loginName(), "admin")
	ob, err := s.engine.Observe(cmd.Context())
	if err != nil {
		return err
	}
	if ob.Shared == nil {
		return noKeys(ob, s.file)
	}
	group := addon.AdminGroup
	unbound := ob.API.Err == nil && !ob.Goal.Want.Addons[addon.AddonRBAC].Is(ob.API.Addons[addon.AddonRBAC])
	if unbound && s.file.Spec.Origins().Adopted() {
		if group, err = s.foundAdmins(cmd.Context(), ob); err != nil {
			return err
		}
	}
	cert, key, err := pki.UserClient(*ob.Shared, name, []string{group}, time.Duration(a.days)*24*time.Hour, time.Now())
	if err != nil {
		return err
	}
	if err := a.deliver(cmd, kubeconfig.User{Cluster: s.file.Metadata.Name, User: name, Server: server, ServerName: serverName,
		CA: ob.Shared.CA.Cert, Cert: cert, Key: key}); err != nil {
		return err
	}
	if group == pki.MastersGroup {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the adopted cluster has no binding for the group %s until its first apply, so this "+
			"certificate is for %s: it bypasses RBAC and cannot be revoked, and it expires in %d days\n", addon.AdminGroup, group, a.days)
	} else if unbound && group == addon.AdminGroup {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the cluster may not have a binding for the group %s yet: run %s\n",
			addon.AdminGroup, command(cmd, "apply"))
	}
	a.hint(cmd, s.file)
	return nil
}

// foundAdmins returns the group whose members are administrators of an adopted cluster.
func (s *session) foundAdmins(ctx context.Context, ob *observe.Observation) (string, error) {
	c, err := s.engine.API(ctx, ob)
	if err != nil {
		return "", err
	}
	bound, err := c.IsAdminGroup(ctx, pki.KubeadmAdmins)
	if err != nil || !bound {
		return pki.MastersGroup, err
	}
	return pki.KubeadmAdmins, nil
}

// address returns the server URL, and the TLS server name if that differs from the URL's host.
func (a access) address(file *spec.Cluster) (server, serverName string, err error) {
	switch {
	case a.server != "":
		u, err := url.Parse(a.server)
		if err != nil || u.Scheme != "https" || u.Host == "" {
			return "", "", fmt.Errorf("--server %q: expected a URL such as https://127.0.0.1:8443", a.server)
		}
		if u.Hostname() != file.EndpointHost() {
			serverName = file.EndpointHost()
		}
		return a.server, serverName, nil
	case a.host != "":
		h, ok := file.Host(a.host)
		if !ok || !h.Has(spec.RoleControlPlane) {
			return "", "", fmt.Errorf("--host %s: the file has no control plane node with that name", a.host)
		}
		return "https://" + net.JoinHostPort(h.Address, apiPort(file, h)), nameFor(h.Address, file), nil
	}
	if ip := net.ParseIP(file.EndpointHost()); file.Spec.ControlPlaneEndpoint == "" || ip.IsLoopback() { // unusable from this machine
		h := file.ControlPlanes()[0]
		return "https://" + net.JoinHostPort(h.Address, goal.LayoutOf(file).APIServer.Port), nameFor(h.Address, file), nil
	}
	return "https://" + file.Spec.ControlPlaneEndpoint, "", nil
}

// apiPort returns the port at which this machine reaches the API on a control plane node. That is the API server's own if the load
// balancer listens only on the internal address or, with hand-written units, perhaps only on loopback.
func apiPort(file *spec.Cluster, h spec.Host) string {
	if h.InternalAddress != "" && h.InternalAddress != h.Address || file.Spec.Origins().Cloned(model.Kubelet) {
		return goal.LayoutOf(file).APIServer.Port
	}
	return strconv.Itoa(file.EndpointPort())
}

// nameFor returns the TLS server name for the API at an address, or "" if that is the address itself.
func nameFor(address string, file *spec.Cluster) string {
	if name := file.EndpointHost(); name != address {
		return name
	}
	return ""
}

// noKeys returns an error that explains why no certificate can be issued.
func noKeys(ob *observe.Observation, file *spec.Cluster) error {
	if ob.Have.Conflict != "" {
		return errors.New(ob.Have.Conflict)
	}
	if ob.Have.CAsCreated.Is(false) {
		return fmt.Errorf("cluster %s does not exist yet: run quorate apply first", file.Metadata.Name)
	}
	message := []string{"no reachable control plane node holds the cluster's keys"}
	for _, id := range ob.IDs() {
		if f := ob.Facts[id]; f.Err != nil {
			message = append(message, "  "+f.Err.Error())
		}
	}
	return errors.New(strings.Join(message, "\n"))
}

// deliver writes the kubeconfig to the requested destination.
func (a access) deliver(cmd *cobra.Command, p kubeconfig.User) error {
	text, err := kubeconfig.Write(p)
	if err != nil {
		return err
	}
	path, context := a.to, ""
	if a.merge {
		if path, err = kubeconfigPath(); err != nil {
			return err
		}
		old, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("read the existing kubeconfig: %w", err)
		}
		if text, context, err = kubeconfig.MergeKubeconfig(old, text); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	if path == "" || path == "-" {
		return a.form.print(cmd, string(text), "kubeconfig", kubeconfigDoc{Kubeconfig: string(text)})
	}
	kept, err := replaceFile(path, text)
	if err != nil {
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	message := "wrote " + path + "\n"
	if context != "" {
		message = fmt.Sprintf("wrote the context %s to %s and made it the current context\n", context, path)
	}
	if kept != "" {
		message += "kept: " + kept + "\n"
	}
	return a.form.print(cmd, message, "kubeconfig", kubeconfigDoc{Path: path, KeptAt: kept, Context: context})
}

// kubeconfigPath returns the file that kubectl writes to.
func kubeconfigPath() (string, error) {
	if first := cmp.Or(filepath.SplitList(os.Getenv("KUBECONFIG"))...); first != "" {
		return first, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(home, ".kube", "config"), nil
}

// replaceFile atomically writes a file with mode 0600. It backs up an existing file next to it, and returns the backup's path.
func replaceFile(path string, text []byte) (kept string, err error) {
	if to, err := filepath.EvalSymlinks(path); err == nil {
		path = to
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	if _, serr := os.Stat(path); serr == nil {
		kept = path + "." + time.Now().UTC().Format("20060102T150405Z") + ".bak"
		for n := 2; os.Link(path, kept) != nil; n++ {
			if n > 9 {
				return "", fmt.Errorf("%s cannot be backed up as %s", path, kept)
			}
			kept = fmt.Sprintf("%s.%s-%d.bak", path, time.Now().UTC().Format("20060102T150405Z"), n)
		}
	}
	if err = localfile.Replace(path, text, 0o600); err != nil && kept != "" {
		current, _ := os.Stat(path)
		if backup, _ := os.Stat(kept); os.SameFile(current, backup) { // nothing was replaced
			return "", errors.Join(err, os.Remove(kept))
		}
	}
	return kept, err
}

// hint explains how to reach the endpoint if its name does not resolve on this machine.
func (a access) hint(cmd *cobra.Command, file *spec.Cluster) {
	name := file.EndpointHost()
	if a.server != "" || a.host != "" || file.Spec.ControlPlaneEndpoint == "" {
		return
	}
	ctx, cancel := limits.With(cmd.Context(), limits.Brief)
	defer cancel()
	if _, err := net.DefaultResolver.LookupHost(ctx, name); err == nil {
		return
	}
	first := file.ControlPlanes()[0]
	address := first.Internal()
	fmt.Fprintf(cmd.ErrOrStderr(), "hint: %s only resolves on the cluster's hosts. On this machine, add a line to /etc/hosts (or add every "+
		"control plane node to DNS):\n  %s %s\nor use an address instead of the name: %s --host %s\n",
		name, address, name, command(cmd, "kubeconfig"), first.Name)
}
