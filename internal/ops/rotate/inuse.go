package rotate

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// quorate does not write the flags of an adopted control plane, so it checks that the components read the files that a rotation changes,
// and that nothing else does.

// process is a running component.
type process struct {
	model.Component
	host     model.HostID
	flags    edit.Flags
	manifest []byte // nil for a unit
}

func (p process) String() string { return fmt.Sprintf("%s on %s", p.Component, p.host) }

// onHost translates a path in a flag. It returns "" for a path that is not on the host.
func (p process) onHost(file string) string {
	if p.manifest == nil || file == "" {
		return file
	}
	return files.OnHost(p.manifest, path.Clean(file))
}

// names returns the paths on the host that a flag names.
func (p process) names(flag string) []string { return lists.Map(p.flags.Get(flag), p.onHost) }

// readers returns the running processes that read a key, or why their flags are not known.
func readers(ob *observe.Observation, key model.Key) (all []process, refusal string) {
	if why := incompleteKeys(ob); why != "" {
		return nil, why
	}
	for _, id := range ob.LoggedIn() {
		for _, v := range key.Readers() {
			is := ob.Facts[id].Services[v]
			if !is.Up || ob.Goal.Host(id).Services[v] == nil {
				continue
			}
			if len(is.Argv) < 2 {
				return nil, unreadFlags(v, id)
			}
			p := process{Component: v, host: id, flags: edit.ReadArguments(is.Argv[1:])}
			if is.Pod {
				p.manifest = []byte(is.Manifest)
			}
			all = append(all, p)
		}
	}
	return all, ""
}

func unreadFlags(v model.Component, id model.HostID) string {
	return fmt.Sprintf("the command line of %s on %s could not be read, so it is not known which keys it uses", v, id)
}

// incompleteKeys returns a refusal if an adopted control plane node is left without some of the cluster's keys, or "".
func incompleteKeys(ob *observe.Observation) string {
	for _, id := range ob.LoggedIn() {
		if ob.Have.Hosts[id].Keys.Is(model.PartialKeys) && ob.Goal.Want.Hosts[id].Keys.Is(model.PartialKeys) {
			missing := lists.Where(lists.Map(ob.Shared.Files(ob.Goal.Layout.PKI), func(f host.File) string { return f.Path }),
				func(p string) bool { return ob.Facts[id].Files[p] == nil })
			return fmt.Sprintf("%s lacks some of the cluster's keys, and quorate updates only nodes that have all of them; "+
				"copy the missing ones from another control plane node: %s", id, strings.Join(missing, ", "))
		}
	}
	return ""
}

// adoptedObstacle returns why the way in which an adopted control plane uses a key rules out its rotation, or "".
func adoptedObstacle(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation, key model.Key) (string, error) {
	all, refusal := readers(ob, key)
	for _, p := range all {
		if refusal != "" {
			break
		}
		if key == model.ServiceAccountKey {
			refusal = p.tokenKeyObstacle(ob.Goal.Layout.PKI, ob.Goal.Host(p.host).Certs)
			continue
		}
		var own []byte
		if file := p.encryptionFile(); file != "" && (file != ob.Goal.Layout.PKI.Encryption || ob.Goal.Layout.PKI.Unencrypted) {
			var err error
			if own, err = hosts[p.host].ReadFile(ctx, file); err != nil {
				return "", err
			}
		}
		refusal = p.encryptionObstacle(ob.Goal.Layout.PKI, *ob.Shared, own)
	}
	return refusal, nil
}

func (p process) tokenKeyObstacle(at layout.PKI, certs []pki.Cert) string {
	wants := map[string]string{"service-account-private-key-file": at.SAKey}
	if p.Component == model.APIServer {
		wants = map[string]string{"service-account-signing-key-file": at.SAKey, "service-account-key-file": at.SAPub}
	}
	others := []string{at.CA.Cert, at.CA.Key, at.EtcdCA.Cert, at.EtcdCA.Key}
	for _, c := range certs {
		others = append(others, c.Path, c.KeyPath)
	}
	for _, flag := range p.flags.Names() {
		if wants[strings.ReplaceAll(flag, "_", "-")] == "" {
			others = append(others, p.names(flag)...)
		}
	}
	for _, file := range []string{at.SAKey, at.SAPub} {
		if slices.Contains(others, file) || at.SAKey == at.SAPub {
			return fmt.Sprintf("%s on %s has more than one purpose, and a new key would break the others; copy the private key and its public "+
				"key to two files of their own, point the service account flags to them, and run quorate adopt again", file, p.host)
		}
	}
	for _, flag := range []string{"service-account-signing-key-file", "service-account-key-file", "service-account-private-key-file"} {
		if want := wants[flag]; want != "" && !slices.Equal(p.names(flag), []string{want}) {
			return fmt.Sprintf("quorate rotates only %s, but --%s of %s is %q", want, flag, p, strings.Join(p.flags.Get(flag), ","))
		}
	}
	return ""
}

// encryptionFile returns the path on the host of an API server's encryption configuration, or "".
func (p process) encryptionFile() string { return p.onHost(p.flags.One(component.EncryptionFlag)) }

// encryptionObstacle checks an API server against the cluster's keys. own is its encryption configuration, unless that is among them.
func (p process) encryptionObstacle(at layout.PKI, keys pki.Shared, own []byte) string {
	if prefix := p.flags.One("etcd-prefix"); prefix != "" && path.Join("/", prefix) != "/registry" {
		return goal.UnknownStorage("etcd-prefix")
	}
	if slices.ContainsFunc(p.flags.List("etcd-servers-overrides"), func(o string) bool { return !strings.HasPrefix(o, "/events#") }) {
		return goal.UnknownStorage("etcd-servers-overrides")
	}
	switch named := p.flags.Has(component.EncryptionFlag); {
	case named && p.encryptionFile() == "":
		return fmt.Sprintf("the encryption configuration of %s is not a file on the host", p)
	case own != nil:
		return p.handOver(own)
	case named:
	case at.Unencrypted:
		return fmt.Sprintf("%s does not encrypt Secrets, so there is no key to rotate; to switch encryption on, set "+
			"spec.encryption.provider to secretbox in the cluster file, and run this again", p)
	case len(keys.Encryption) > 0 && keys.Generations()[model.EncryptionKey] == 0:
		return fmt.Sprintf("%s exists, but %s does not use it; if no data needs its keys, move it away on all control plane nodes",
			at.Encryption, p)
	case p.onHost(at.Encryption) != at.Encryption || p.manifest != nil && !strings.HasPrefix(at.Encryption, at.Dir+"/"):
		return fmt.Sprintf("a new encryption configuration must be in %s, and that directory must be mounted into the pod of %s; its path "+
			"would be %s (spec.adopted.paths.encryption)", at.Dir, p, at.Encryption)
	}
	return ""
}

// handOver tells the user how to have quorate manage their own encryption configuration, unless its key could not be rotated anyway.
func (p process) handOver(own []byte) string {
	keys := pki.Shared{Encryption: own}
	if _, err := keys.Rotate(model.EncryptionKey); err != nil {
		return fmt.Sprintf("the %s in %s on %s cannot be rotated: %v", model.EncryptionKey, p.encryptionFile(), p.host, err)
	}
	provider := "secretbox"
	if use, _ := keys.Encrypted(); use.Provider == "aescbc" {
		provider = use.Provider
	}
	return fmt.Sprintf("%s uses %s, which quorate does not manage yet. If that file is identical on all control plane nodes, set "+
		"spec.encryption.provider to %s and spec.adopted.paths.encryption to %[2]s in the cluster file, and run this again", p,
		p.encryptionFile(), provider)
}
