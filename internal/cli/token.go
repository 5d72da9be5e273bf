package cli

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"
	bootstrap "k8s.io/cluster-bootstrap/token/api"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/plain"
)

// kubeadmNodes is the group that kubeadm allows to join with a token (cmd/kubeadm/app/constants, NodeBootstrapTokenAuthGroup).
const kubeadmNodes = "system:bootstrappers:kubeadm:default-node-token"

func tokenCommand() *cobra.Command {
	return group(&cobra.Command{
		Use: "token", Example: "  quorate token create -f prod.yaml",
		Short: "Manage bootstrap tokens for joining nodes manually",
		Long: `A bootstrap token lets a machine request a node certificate. Hosts in the file do not need
one, because apply issues their certificates. Tokens are for nodes that join a kubeadm
cluster manually or through other tools.`,
	}, tokenCreateCommand(), tokenListCommand(), tokenDeleteCommand())
}

// withAPI observes the cluster and calls do with an API client. fits can reject the cluster file before any host is queried.
func (t *target) withAPI(cmd *cobra.Command, fits func(*spec.Cluster) error,
	do func(*session, *observe.Observation, *kubeapi.Client) error) error {
	s, err := t.open(cmd, noArtifacts)
	if err != nil {
		return err
	}
	defer s.close()
	if err := fits(s.file); err != nil {
		return usageError{err}
	}
	ob, err := s.engine.Observe(cmd.Context())
	if err != nil {
		return err
	}
	if ob.Shared == nil {
		return noKeys(ob, s.file)
	}
	c, err := s.engine.API(cmd.Context(), ob)
	if err != nil {
		return err
	}
	return do(s, ob, c)
}

// tokenOptions holds the options of `token create`.
type tokenOptions struct {
	life         time.Duration
	description  string
	controlPlane bool
}

func tokenCreateCommand() *cobra.Command {
	var o tokenOptions
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a bootstrap token and print the join command",
		Long: `Print the kubeadm command that joins a node. Anyone who has it can join as a node until the
token expires. For the systemd flavour, where kubeadm does not join nodes, only the token is
printed: it can be used to request a node certificate, which an administrator must approve
(kubectl certificate approve).
With --control-plane, kubeadm uploads the cluster's keys, encrypted, for two hours, and the
command joins a control plane node. kubeadm uploads neither the encryption configuration nor
the audit policy, so the output lists the files to copy first.`,
		Example: "  quorate token create -f prod.yaml --for 2h\n  quorate token create -f prod.yaml --control-plane",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().DurationVar(&o.life, "for", 24*time.Hour, "how long the token is valid")
	cmd.Flags().StringVar(&o.description, "description", "created by quorate", "a description, shown by quorate token list")
	cmd.Flags().BoolVar(&o.controlPlane, "control-plane", false, "print the join command for a control plane node (flavour kubeadm)")
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		if o.life < time.Minute {
			return usageError{fmt.Errorf("--for %s: must be at least a minute", o.life)}
		}
		return t.withAPI(cmd, o.fits, func(s *session, ob *observe.Observation, c *kubeapi.Client) error {
			return s.createToken(cmd, f, o, ob, c)
		})
	})
}

// fits returns an error if --control-plane is set, but control plane nodes cannot join the cluster manually.
func (o tokenOptions) fits(file *spec.Cluster) error {
	if o.controlPlane && file.Spec.ControlPlaneEndpoint == "" {
		return fmt.Errorf("--control-plane: kubeadm cannot join a control plane node to a cluster without an endpoint; " +
			"add a controlPlaneEndpoint and a loadBalancer to the file, and apply")
	}
	if why := feature.JoinControlPlane.Refusal(file.Spec.Origins()); o.controlPlane && why != "" {
		return fmt.Errorf("--control-plane: %s", why)
	}
	return nil
}

func anyFile(*spec.Cluster) error { return nil }

func (s *session) createToken(cmd *cobra.Command, f form, o tokenOptions, ob *observe.Observation, c *kubeapi.Client) error {
	if o.controlPlane {
		if err := engine.JoinsByHand(ob); err != nil {
			return fmt.Errorf("--control-plane: %w", err)
		}
	}
	hash, err := pki.DiscoveryHash(ob.Shared.CA.Cert)
	if err != nil {
		return err
	}
	ends := time.Now().Add(o.life).Truncate(time.Second).UTC()
	want := kubeapi.Token{Description: o.description, Expires: &ends, Usages: []string{"authentication"}}
	kubeadm := s.file.Spec.Origins().Kubeadm()
	if kubeadm { // it also needs signing, to verify the cluster through a signature made with the token
		want.Usages, want.Groups = bootstrap.KnownTokenUsages, []string{kubeadmNodes}
	}
	made, whole, err := c.CreateToken(cmd.Context(), want)
	if err != nil {
		return err
	}
	doc := tokenDoc{ID: made.ID, Token: whole, Expires: ends, Endpoint: s.file.Endpoint(), DiscoveryHash: hash,
		Copy: []copyDoc{}}
	if ob.Goal.Base.Local() { // a new machine has no load balancer on loopback yet
		doc.Endpoint = net.JoinHostPort(s.file.ControlPlanes()[0].Internal(), ob.Goal.Layout.APIServer.Port)
	}
	message := whole + "\n"
	if kubeadm {
		doc.Join = fmt.Sprintf("kubeadm join %s --token %s --discovery-token-ca-cert-hash %s", doc.Endpoint, doc.Token, doc.DiscoveryHash)
	}
	if o.controlPlane {
		up, on, err := s.engine.UploadCerts(cmd.Context(), ob)
		if err != nil {
			return fmt.Errorf("token %s was created, but the keys were not uploaded: %w", made.ID, err)
		}
		doc.CertificateKey, doc.Edited = up.Key, up.Edited
		doc.Join += " --control-plane --certificate-key " + up.Key
		if port := ob.Goal.Layout.APIServer.Port; port != layout.Kubeadm().APIServer.Port {
			doc.Join += " --apiserver-bind-port " + port
		}
		if ob.Goal.Base.PatchesPods() {
			doc.Join += " --patches " + ob.Goal.Layout.Kubelet.Patches
		}
		for _, path := range up.Carried {
			doc.Copy = append(doc.Copy, copyDoc{Path: path, From: string(on)})
		}
	}
	if doc.Join != "" {
		message = doc.Join + "\n"
	}
	if err := f.print(cmd, message, "token", doc); err != nil || f.json() {
		return err
	}
	fmt.Fprint(cmd.ErrOrStderr(), doc.notes(s.file, anAPIServer(s.file, ob.Have.Serving())))
	return nil
}

// anAPIServer returns the address of a control plane node, preferably one that is serving.
func anAPIServer(file *spec.Cluster, serving []model.HostID) string {
	controlPlanes := file.ControlPlanes()
	i := slices.IndexFunc(controlPlanes, func(h spec.Host) bool { return slices.Contains(serving, model.HostID(h.Name)) })
	return controlPlanes[max(i, 0)].InternalAddress
}

// notes returns the instructions that accompany the join command. at is the address of a serving API server.
func (d tokenDoc) notes(file *spec.Cluster, at string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "token %s is valid until %s\n", d.ID, d.Expires.Format(time.RFC3339))
	if d.Join == "" {
		fmt.Fprintf(&b, "CA: %s\na node certificate requested with this token is issued once you approve it: "+
			"kubectl get csr, kubectl certificate approve NAME\n", d.DiscoveryHash)
		return b.String()
	}
	if file.Spec.ControlPlaneEndpoint != "" && net.ParseIP(file.EndpointHost()) == nil {
		fmt.Fprintf(&b, "before the host joins, %s must resolve to the API on it, for example with this line in /etc/hosts: %s %s\n",
			file.EndpointHost(), at, file.EndpointHost())
	}
	if d.CertificateKey != "" {
		fmt.Fprintln(&b, "the uploaded keys and --certificate-key expire in two hours")
	}
	for _, c := range d.Copy {
		fmt.Fprintf(&b, "copy %s from %s first, with its mode and owner\n", c.Path, c.From)
	}
	for _, path := range d.Edited {
		fmt.Fprintf(&b, "warning: %s has settings that are not in kubeadm's configuration, so a node that joins with kubeadm lacks them; "+
			"to keep them, add the host to the file and apply instead\n", path)
	}
	if file.Spec.Origins().AdoptedKubeadm() {
		fmt.Fprintln(&b, "once it has joined, add it to spec.hosts and spec.adopted.hosts in the file")
	}
	return b.String()
}

func tokenListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List bootstrap tokens", Example: "  quorate token list -f prod.yaml",
		Long: `Show each token by its ID, which is not secret. The rest of a token is only shown by create.`,
		Args: cobra.NoArgs,
	}
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		return t.withAPI(cmd, anyFile, func(_ *session, _ *observe.Observation, c *kubeapi.Client) error {
			list, err := c.Tokens(cmd.Context())
			if err != nil {
				return err
			}
			return f.print(cmd, tokenTable(list, time.Now()), "tokens", tokensDoc{list})
		})
	})
}

func tokenTable(list []kubeapi.Token, now time.Time) string {
	if len(list) == 0 {
		return "there are no tokens\n"
	}
	var b plain.Table
	b.Row("ID\tEXPIRES\tUSAGES\tGROUPS\tDESCRIPTION")
	for _, t := range list {
		ends := "never"
		if t.Expires != nil {
			if ends = "expired"; t.Expires.After(now) {
				ends = "in " + duration.HumanDuration(t.Expires.Sub(now))
			}
		}
		b.Row(t.ID, ends, strings.Join(t.Usages, ","), strings.Join(t.Groups, ","), t.Description)
	}
	return b.String()
}

func tokenDeleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete ID", Short: "Delete a bootstrap token", Example: "  quorate token delete -f prod.yaml 0a1b2c",
		Args: cobra.ExactArgs(1),
	}
	return withTarget(cmd, func(t *target, f form, args []string) error {
		id, err := kubeapi.TokenID(args[0])
		if err != nil {
			return usageError{err}
		}
		return t.withAPI(cmd, anyFile, func(_ *session, _ *observe.Observation, c *kubeapi.Client) error {
			if err := c.DeleteToken(cmd.Context(), id); err != nil {
				return err
			}
			return f.print(cmd, "deleted token "+id+"; nodes that joined with it are not affected\n", "tokenDeleted", tokenDeletedDoc{id})
		})
	})
}
