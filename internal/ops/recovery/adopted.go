package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// checkFiles verifies that the new hosts of a restore can get all configuration that their control plane needs. It adds kubeadm's
// configuration to the recovery, and returns notes on what is not restored.
func (s Survey) checkFiles(ctx context.Context, do *goal.Recovery, old contents) (notes []string, err error) {
	g := s.ob.Goal
	if do.Kubeadm = old.kubeadm; do.Kubeadm == nil && g.Backup != nil {
		do.Kubeadm = g.Backup.Bundle.Kubeadm
	}
	if err := errors.Join(s.hasCAKeys(), s.sameVersion(*do, old), s.decrypts(*do, old), s.savedUnits(*do, old)); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	for _, name := range do.NewHosts {
		if id := model.HostID(name); s.ob.Have.Hosts[id].Up() && g.Hosts[id] != nil {
			if err := s.hasFiles(ctx, id, do.Kubeadm); err != nil {
				return nil, err
			}
		}
	}
	return slices.Concat(s.withoutManifests(*do), s.notRestored(), s.otherBinaries(*do)), nil
}

// withoutManifests returns a note on the adopted static pods that kubeadm generates, because the archive of keys lacks their manifests.
func (s Survey) withoutManifests(do goal.Recovery) []string {
	var names []string
	for _, name := range do.NewHosts {
		if h := s.ob.Goal.Hosts[model.HostID(name)]; h != nil {
			saved, _ := s.ob.Goal.SavedFor(h, do.Kubeadm) // hasFiles reports the error
			names = lists.Add(names, lists.Map(saved.Generated, model.Component.String)...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Any manual edits to the manifests of %s: the backup does not have these manifests, so kubeadm generates "+
		"them. To keep the edits, name an archive of keys that has them with %s.", strings.Join(names, ", "), s.keysFlag())}
}

// keysFlag returns the flag with which the running command takes another archive of keys.
func (s Survey) keysFlag() string {
	if s.fromLocation {
		return "--keys-archive (`quorate backup list --all` shows the names)"
	}
	return "--keys"
}

// hasFiles verifies that a new host has the files that the backup lacks.
func (s Survey) hasFiles(ctx context.Context, id model.HostID, config []byte) error {
	h := s.ob.Goal.Hosts[id]
	saved, err := s.ob.Goal.SavedFor(h, config)
	if err != nil {
		return fmt.Errorf("%w: %w. Name another archive of keys with %s, or bring back a control plane node", ErrRefused, err, s.keysFlag())
	}
	var sockets []string
	if h.Node.ControlPlane {
		sockets = files.KMSSockets(encryptionOf(s.ob))
	}
	absent, err := remote.Absent(ctx, s.hosts[id], slices.Concat(saved.Lacks, sockets))
	switch missing := lists.Without(absent, sockets); {
	case err != nil:
		return err
	case len(missing) > 0:
		return fmt.Errorf("%w: the control plane needs %s, which the backup does not have. Put your own copies on %s, then run the same "+
			"command again", ErrRefused, strings.Join(missing, ", "), id)
	case len(absent) > 0:
		return fmt.Errorf("%w: the API server needs a KMS plugin at %s, and %s has no such socket. Start the plugin there, then run the "+
			"same command again", ErrRefused, strings.Join(absent, ", "), id)
	}
	return nil
}

// hasCAKeys returns an error if the cluster's keys lack a private key that is needed to issue certificates.
func (s Survey) hasCAKeys() error {
	missing := s.ob.Shared.MissingKeys()
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("the new hosts need certificates, but the cluster's keys lack %s. Add what is missing to the archive of keys, under "+
		"that path without the leading slash. For the cluster CA's key, you can set spec.pki.caKeyFile instead", strings.Join(missing, " and "))
}

// savedPod returns a component's manifest in the backup.
func (s Survey) savedPod(v model.Component) (edit.Pod, bool) {
	from, _ := s.ob.Goal.SavedHost(v)
	manifest, found := from.Files[component.ManifestPath(s.ob.Goal.Layout, v)]
	pod, err := edit.ReadPod(string(manifest.Text))
	return pod, found && err == nil
}

// decrypts returns an error if the data is encrypted but the API server would start without an encryption configuration.
func (s Survey) decrypts(do goal.Recovery, old contents) error {
	const flag = "encryption-provider-config"
	if old.encrypted == "" || encryptionOf(s.ob) != nil {
		return nil
	}
	from, _ := s.ob.Goal.SavedHost(model.APIServer)
	named := from.Encryption != "" || len(s.ob.Goal.File.Spec.Components[model.APIServer.String()].ExtraArgs[flag]) > 0
	if pod, found := s.savedPod(model.APIServer); found {
		named = named || pod.Flags().Has(flag)
	} else if cc, err := kubeadm.Read(do.Kubeadm); err == nil {
		named = len(cc.Flag(model.APIServer.String(), flag)) > 0
	}
	if named {
		return nil
	}
	return fmt.Errorf("%s in the snapshot is encrypted, but the backup has no encryption configuration. Name another archive of keys "+
		"with %s, or put your own copy in %s on the new control plane nodes and set spec.components.kube-apiserver.extraArgs.%s to its path",
		old.encrypted, s.keysFlag(), s.ob.Goal.Layout.PKI.Dir, flag)
}

// notRestored describes what the lost control plane had and the new one will not.
func (s Survey) notRestored() (notes []string) {
	g := s.ob.Goal
	if g.Backup == nil {
		return nil
	}
	for _, what := range g.Backup.Bundle.Missing {
		notes = append(notes, "Not in the backup: "+what+".")
	}
	from, _ := g.SavedHost(model.APIServer)
	for _, name := range from.Others {
		if name == inventory.CNI {
			notes = append(notes, "The network plugin's access to etcd or the API, if it uses the address of a lost host: update that afterwards, "+
				"unless the restore reports that it has done so.")
			continue
		}
		notes = append(notes, fmt.Sprintf("%s of %s, which uses the cluster's CA or etcd: its unit and certificates are in the archive of keys.",
			plain.Line(name), from.Name))
	}
	own := lists.Map(component.MadeByKubeadm, func(v model.Component) string { return component.ManifestPath(g.Layout, v) })
	others := lists.Where(lists.Without(slices.Sorted(maps.Keys(from.Files)), own), func(p string) bool {
		return path.Dir(p) == g.Layout.Kubelet.Manifests
	})
	if len(others) > 0 {
		notes = append(notes, fmt.Sprintf("The other static pods of %s (%s): copy the ones that you need from the archive of keys.", from.Name,
			strings.Join(lists.Map(others, path.Base), ", ")))
	}
	return notes
}
