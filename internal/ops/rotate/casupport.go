package rotate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// sameCAs returns some CAs together with those that have the same certificate file, as when an adopted cluster has one for everything.
func sameCAs(at layout.PKI, keys ...model.Key) []model.Key {
	return lists.Where(model.CAKeys, func(k model.Key) bool {
		return slices.ContainsFunc(keys, func(o model.Key) bool { return pki.CAOf(o).Path(at) == pki.CAOf(k).Path(at) })
	})
}

// beginning returns those of the CAs whose rotation has not begun. The others were checked when it began.
func beginning(ob *observe.Observation, keys []model.Key) []model.Key {
	return lists.Where(keys, func(k model.Key) bool { return ob.Have.Generations[k].Phase() == model.OneKey })
}

// unsupported returns why some of the CAs cannot be rotated in this cluster, or "".
func unsupported(ob *observe.Observation, keys []model.Key) string {
	if why := feature.RotateSigner.VersionRefusal(ob.Goal.File.Spec.Kubernetes.Version); why != "" && len(beginning(ob, keys)) > 0 {
		return why
	}
	var whys []string
	possible := keys
	for _, k := range beginning(ob, keys) {
		if !slices.Contains(possible, k) {
			continue
		}
		if err := cannotBegin(ob, k); err != nil {
			same := sameCAs(ob.Goal.Layout.PKI, k)
			whys, possible = append(whys, fmt.Sprintf("the %s cannot be rotated: %v", certs.CANames(same), err)), lists.Without(possible, same)
		}
	}
	if len(whys) > 0 && len(possible) > 0 {
		names := lists.Map(possible, pki.CAOf)
		whys = append(whys, fmt.Sprintf("to rotate only the %s, run: quorate rotate ca %s", certs.CANames(possible), model.Join(names, " ")))
	}
	return strings.Join(whys, "\n")
}

func cannotBegin(ob *observe.Observation, key model.Key) error {
	if err := cannotRewrite(ob, key); err != nil {
		return err
	}
	if why := cmp.Or(ob.Have.MissingKeys.Why.Error(), incompleteKeys(ob)); why != "" {
		return errors.New(why)
	}
	if _, err := ob.Shared.AdvanceCA(key, ob.Have.Generations[key]+1, 0, time.Now()); err != nil {
		return err
	}
	for _, other := range lists.Without(model.CAKeys, sameCAs(ob.Goal.Layout.PKI, key)) {
		if bytes.Equal(ob.Shared.Of(other).Cert, ob.Shared.Of(key).Cert) {
			return fmt.Errorf("it is also the %s, but in other files; point the flags of both to the same files, and run quorate adopt again",
				other)
		}
	}
	for _, id := range ob.LoggedIn() {
		if err := cmp.Or(cannotUpdate(ob, id, key), otherFiles(ob, id, key)); err != nil {
			return err
		}
	}
	return nil
}

// cannotRewrite returns why quorate cannot replace the files of a CA.
func cannotRewrite(ob *observe.Observation, key model.Key) error {
	at := ob.Goal.Layout.PKI
	files := pki.CAOf(key).Pair(at)
	switch {
	case at.KeyElsewhere && files.Key == at.CA.Key:
		return errors.New("its key is not stored on the hosts (spec.pki.caKeyFile)")
	case files.Key == at.SAKey || files.Cert == at.SAPub || files.Key == files.Cert:
		return errors.New("its files also hold the service account key, or its key and certificate share a file")
	}
	for _, other := range model.CAKeys {
		if o := pki.CAOf(other).Pair(at); o != files && (o.Cert == files.Cert || o.Key == files.Key) && len(ob.Shared.Of(other).Key) > 0 {
			return fmt.Errorf("it shares only one of its two files with the %s", other)
		}
	}
	return nil
}

// cannotUpdate returns why a host with hand-written units would not follow a rotation.
func cannotUpdate(ob *observe.Observation, id model.HostID, key model.Key) error {
	have, want, at := ob.Have.At(id), ob.Goal.Want.At(id), ob.Goal.Layout.PKI
	hasKeys := key == model.KubernetesCA && ob.Facts[id].Files[at.CA.Key] != nil && ob.Facts[id].Files[at.SAKey] != nil
	switch files := pki.CAOf(key).Pair(at); {
	case !have.Trusts(key):
		return nil
	case (want.Keys.Is(model.SharedKeys) || hasKeys) && !have.Roles.Has(model.ControlPlane):
		return fmt.Errorf("%s is not a control plane node, but has the cluster's private keys; delete %s there", id, files.Key)
	case !want.Keys.Is(model.SharedKeys) && !want.Keys.Is(model.PublicKeys):
		return fmt.Errorf("%s does not have its certificate in %s; copy it there from a control plane node", id, files.Cert)
	}
	for _, c := range ob.Goal.Host(id).Certs {
		if c.Path == at.SAPub || c.KeyPath == at.SAKey {
			return fmt.Errorf("%s must be reissued, but it or its key also serves service account tokens; copy the service account key and "+
				"its public key to files of their own, point the service account flags to them, and run quorate adopt again", c.Path)
		}
	}
	return nil
}

// caFlag is a flag that must name one of a CA's own files, if it is set.
type caFlag struct {
	of   model.Component
	name string
	key  bool // it names the key instead of the certificate
}

var caFlags = map[model.Key][]caFlag{
	model.KubernetesCA: {{model.APIServer, "client-ca-file", false}, {model.APIServer, "kubelet-certificate-authority", false},
		{model.ControllerManager, "root-ca-file", false}, {model.ControllerManager, "cluster-signing-cert-file", false},
		{model.ControllerManager, "cluster-signing-key-file", true},
		{model.ControllerManager, "cluster-signing-kubelet-client-cert-file", false},
		{model.ControllerManager, "cluster-signing-kubelet-serving-cert-file", false},
		{model.ControllerManager, "cluster-signing-kube-apiserver-client-cert-file", false},
		{model.ControllerManager, "cluster-signing-legacy-unknown-cert-file", false}},
	model.EtcdCA: {{model.APIServer, "etcd-cafile", false}, {model.Etcd, "trusted-ca-file", false},
		{model.Etcd, "peer-trusted-ca-file", false}},
	model.FrontProxyCA: {{model.APIServer, "requestheader-client-ca-file", false}},
}

// otherFiles returns an error if a host reads a CA, or has a certificate of it, in a place that a rotation does not update.
func otherFiles(ob *observe.Observation, id model.HostID, key model.Key) error {
	f, at := ob.Facts[id], ob.Goal.Layout
	for _, flag := range caFlags[key] {
		if _, set := ob.Goal.File.Spec.Components[flag.of.String()].ExtraArgs[flag.name]; set {
			return fmt.Errorf("the cluster file sets --%s of %s; remove it and apply first", flag.name, flag.of)
		}
		for _, value := range flagsOf(f, flag.of).Get(flag.name) {
			if flag.allows(value, pki.CAOf(key).Pair(at.PKI)) {
				continue
			}
			err := fmt.Errorf("%s on %s runs with --%s=%s, which quorate would not update", flag.of, id, flag.name, value)
			if key == model.FrontProxyCA && at.PKI.FrontProxyCA == at.PKI.CA { // adopt may not have recorded it for hand-written units
				err = fmt.Errorf("%w; if that is a separate CA, set spec.adopted.paths.frontProxyCA and frontProxyCAKey to its files", err)
			}
			return err
		}
	}
	if key != model.KubernetesCA {
		return nil
	}
	if c, err := pki.First(f.KubeletEmbedded); err == nil && time.Now().After(c.NotAfter) {
		return fmt.Errorf("%s on %s embeds an expired client certificate, so the kubelet could not restart; replace client-certificate-data "+
			"and client-key-data with client-certificate and client-key, both set to %s", at.Kubelet.Kubeconfig, id, at.Kubelet.ClientPEM)
	}
	return nil
}

// flagsOf returns the flags of a component on a host, as far as they were observed.
func flagsOf(f inspect.Facts, v model.Component) edit.Flags {
	if v == model.Etcd && f.EtcdFlags != nil {
		return f.EtcdFlags
	}
	argv := f.Services[v].Argv
	return edit.ReadArguments(argv[min(1, len(argv)):])
}

// allows reports whether a flag has a value that works throughout a rotation. The flags of single signers never do, because their files
// must have exactly one certificate.
func (f caFlag) allows(value string, ca layout.Pair) bool {
	if value == "" {
		return !f.key
	}
	if value = path.Clean(value); value == ca.Key {
		return f.key || f.name == component.SigningFlag
	}
	single := slices.ContainsFunc([]string{"-client-cert-file", "-serving-cert-file", "-unknown-cert-file"}, func(end string) bool {
		return strings.HasSuffix(f.name, end)
	})
	return value == ca.Cert && !single && !f.key
}
