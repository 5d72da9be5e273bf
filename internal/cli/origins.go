package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	bootstrap "k8s.io/cluster-bootstrap/token/api"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/addon"
)

// clusterOrigin is the part of the commands that depends on who set up the cluster.
type clusterOrigin interface {
	// canReset, canRecover and canJoinControlPlane return an error if the cluster does not support reset, a recovery of its etcd, or
	// token create --control-plane.
	canReset() error
	canRecover(at layout.Layout, newHosts bool) error
	canJoinControlPlane() error
	// prepareRecovery returns the observation from which a recovery starts.
	prepareRecovery(cmd *cobra.Command, s *session, r *recoveryCmd, ob *observe.Observation) (*observe.Observation, error)
	// tokenScope returns the usages and groups of a bootstrap token. joinCommand returns the command that uses it, if there is one, and
	// afterJoin what to do then.
	tokenScope() (usages, groups []string)
	joinCommand(token tokenDoc) string
	afterJoin() string
	// adminGroup returns the group for an administrator's certificate while quorate's own RBAC binding is missing.
	adminGroup(ctx context.Context, s *session, ob *observe.Observation) (string, error)
	// apiPort returns the port at which this machine reaches the API on a control plane node.
	apiPort(file *spec.Cluster, h spec.Host) string
	// uploadingSteps returns the kinds of steps that copy binaries or images from this machine.
	uploadingSteps() []string
}

func clusterOriginOf(of model.Origins) clusterOrigin {
	return model.ForCluster[clusterOrigin](of, createdUnits{}, createdKubeadm{}, adoptedKubeadm{}, adoptedUnits{})
}

func (s *session) clusterOrigin() clusterOrigin { return clusterOriginOf(s.file.Spec.Origins()) }

// createdUnits is a cluster that quorate creates with systemd units. Every other origin embeds it, and overrides what differs.
type createdUnits struct{}

func (createdUnits) canReset() error                       { return nil }
func (createdUnits) tokenScope() (usages, groups []string) { return []string{"authentication"}, nil }
func (createdUnits) joinCommand(tokenDoc) string           { return "" }
func (createdUnits) afterJoin() string                     { return "" }
func (createdUnits) uploadingSteps() []string {
	return []string{"spares", "binaries", "images", "keep"}
}

func (createdUnits) canRecover(at layout.Layout, _ bool) error {
	if !strings.HasPrefix(at.Etcd.Log, at.Etcd.Member()+"/") {
		return fmt.Errorf("%w: etcd keeps its write-ahead log outside its data directory (%s), which quorate cannot recover; %s", errRefused,
			at.Etcd.Log, recoverByHand)
	}
	return nil
}

func (createdUnits) prepareRecovery(_ *cobra.Command, _ *session, _ *recoveryCmd,
	ob *observe.Observation) (*observe.Observation, error) {
	return ob, nil
}

func (createdUnits) canJoinControlPlane() error {
	return errors.New("--control-plane: control plane nodes cannot join a cluster of flavour systemd manually; add the host to the file " +
		"and apply")
}

func (createdUnits) adminGroup(context.Context, *session, *observe.Observation) (string, error) {
	return addon.AdminGroup, nil
}

func (createdUnits) apiPort(file *spec.Cluster, h spec.Host) string {
	if h.InternalAddress != "" && h.InternalAddress != h.Address { // its load balancer listens only on the internal address
		return goal.LayoutOf(file).APIServer.Port
	}
	return strconv.Itoa(file.EndpointPort())
}

// createdKubeadm is a cluster that quorate creates with kubeadm.
type createdKubeadm struct{ createdUnits }

func (createdKubeadm) canJoinControlPlane() error { return nil }

// tokenScope includes signing, because kubeadm verifies the cluster through a signature made with the token.
func (createdKubeadm) tokenScope() (usages, groups []string) {
	return bootstrap.KnownTokenUsages, []string{kubeadmNodes}
}

func (createdKubeadm) joinCommand(token tokenDoc) string {
	return fmt.Sprintf("kubeadm join %s --token %s --discovery-token-ca-cert-hash %s", token.Endpoint, token.Token, token.DiscoveryHash)
}

// adoptedKubeadm is a cluster that was adopted from kubeadm.
type adoptedKubeadm struct{ createdKubeadm }

func (adoptedKubeadm) afterJoin() string {
	return "once it has joined, add it to spec.hosts and spec.adopted.hosts in the file\n"
}

func (adoptedKubeadm) prepareRecovery(cmd *cobra.Command, s *session, r *recoveryCmd,
	ob *observe.Observation) (*observe.Observation, error) {
	return r.lookWithTools(cmd, s, ob)
}

func (adoptedKubeadm) adminGroup(ctx context.Context, s *session, ob *observe.Observation) (string, error) {
	return s.foundAdmins(ctx, ob)
}

// adoptedUnits is a cluster of hand-written units.
type adoptedUnits struct{ createdUnits }

func (adoptedUnits) canReset() error {
	return fmt.Errorf("%w: reset is not supported for clusters with hand-written units; run systemctl disable --now for the units on each "+
		"host, or remove hosts from the file", errRefused)
}

func (adoptedUnits) canRecover(_ layout.Layout, newHosts bool) error {
	if newHosts {
		return nil
	}
	return fmt.Errorf("%w: in a cluster of hand-written units, quorate cannot recover or restore etcd on its existing hosts; %s, or run "+
		"quorate etcd restore with only new or reinstalled etcd hosts in the file", errRefused, recoverByHand)
}

func (adoptedUnits) prepareRecovery(cmd *cobra.Command, s *session, r *recoveryCmd,
	ob *observe.Observation) (*observe.Observation, error) {
	return r.lookWithTools(cmd, s, ob)
}

func (adoptedUnits) adminGroup(ctx context.Context, s *session, ob *observe.Observation) (string, error) {
	return s.foundAdmins(ctx, ob)
}

// apiPort is the API server's own, because an adopted load balancer may listen only on loopback.
func (adoptedUnits) apiPort(file *spec.Cluster, _ spec.Host) string {
	return goal.LayoutOf(file).APIServer.Port
}

// uploadingSteps omits those that clone from other hosts.
func (adoptedUnits) uploadingSteps() []string { return []string{"spares"} }
