package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// userOptions holds the options of `kubeconfig user`.
type userOptions struct {
	groups          []string
	role, namespace string
	life            time.Duration
}

func userCommand() *cobra.Command {
	var a access
	var o userOptions
	cmd := &cobra.Command{
		Use:   "user NAME",
		Short: "Create a short-lived kubeconfig with limited permissions for another user",
		Long: `Request a client certificate through the cluster's CertificateSigningRequest API and write
a kubeconfig with it. RBAC determines what the user can do: through the groups, and through
the role, which is bound to the user in the namespace or, without a namespace, cluster-wide.
A certificate cannot be revoked, so keep its lifetime short.
The API does not sign certificates for the group system:masters, which bypasses RBAC. If you
request that group, the certificate is issued directly from the cluster's CA.`,
		Example: `  quorate kubeconfig user ann --group developers --for 8h --to ann.kubeconfig
  quorate kubeconfig user ci --role edit --namespace shop --for 1h \
    --to ci.kubeconfig`,
		Args: cobra.ExactArgs(1),
	}
	a.flags(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&o.groups, "group", nil, "a group that the user belongs to; can be repeated")
	f.StringVar(&o.role, "role", "", "a Role in the namespace, or a ClusterRole, to bind to the user")
	f.StringVar(&o.namespace, "namespace", "", "the namespace in which the role applies, and the kubeconfig's default")
	f.DurationVar(&o.life, "for", 8*time.Hour, "how long the certificate is valid; it cannot be revoked earlier")
	return withTarget(cmd, func(t *target, f form, args []string) error {
		a.user, a.form = args[0], f
		if err := cmp.Or(o.validate(a.user), a.validate()); err != nil {
			return usageError{err}
		}
		fits := func(file *spec.Cluster) error {
			_, _, err := a.address(file)
			return err
		}
		return t.withAPI(cmd, fits, func(s *session, ob *observe.Observation, c *kubeapi.Client) error {
			return s.createUser(cmd, a, o, ob, c)
		})
	})
}

// validate rejects options that the API would reject later, or that make no sense.
func (o userOptions) validate(name string) error {
	switch {
	case name == "" || strings.HasPrefix(name, "system:"):
		return fmt.Errorf("user %q: names that begin with system: are reserved for Kubernetes", name)
	case len(o.groups) == 0 && o.role == "":
		return errors.New("specify --group or --role: without either, the user has no permissions")
	case slices.Contains(o.groups, ""):
		return errors.New("--group: a group needs a name")
	case o.life < kubeapi.MinUserLife:
		return fmt.Errorf("--for %s: the API requires at least %s", o.life, kubeapi.MinUserLife)
	}
	return nil
}

func (s *session) createUser(cmd *cobra.Command, a access, o userOptions, ob *observe.Observation, c *kubeapi.Client) error {
	server, serverName, err := a.address(s.file)
	if err != nil {
		return err
	}
	if o.role != "" {
		bound, err := c.Grant(cmd.Context(), a.user, o.role, o.namespace)
		if err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "bound %s to %s (%s)\n", o.role, a.user, bound)
	}
	cert, key, err := o.certificate(cmd, a.user, ob, c)
	if err != nil {
		return err
	}
	ends, err := pki.Expiry(cert)
	if err != nil {
		return err
	}
	if err := a.deliver(cmd, kubeconfig.User{Cluster: s.file.Metadata.Name, User: a.user, Server: server, ServerName: serverName,
		Namespace: o.namespace, CA: ob.Shared.CA.Cert, Cert: cert, Key: key}); err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s is valid until %s\n", a.user, ends.UTC().Format(time.RFC3339))
	a.hint(cmd, s.file)
	return nil
}

// certificate issues a client certificate through the CSR API or, for system:masters, which that API refuses, directly from the CA.
func (o userOptions) certificate(cmd *cobra.Command, name string, ob *observe.Observation, c *kubeapi.Client) (cert, key []byte,
	err error) {
	if slices.Contains(o.groups, pki.MastersGroup) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s bypasses RBAC: this user's access cannot be restricted until the certificate expires\n",
			pki.MastersGroup)
		return pki.UserClient(*ob.Shared, name, o.groups, o.life, time.Now())
	}
	if !release.CSRExpiration.In(ob.Goal.File.Spec.Kubernetes.Version) { // the CSR API would ignore the lifetime
		return pki.UserClient(*ob.Shared, name, o.groups, o.life, time.Now())
	}
	request, key, err := pki.UserRequest(name, o.groups)
	if err != nil {
		return nil, nil, err
	}
	cert, err = c.SignClient(cmd.Context(), request, o.life)
	return cert, key, err
}
