package rotate

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/lists"
)

// unsupported returns why some of the CAs cannot be rotated in this cluster, or "". A rotation that has begun was checked then.
func unsupported(ob *observe.Observation, keys []model.Key) string {
	var whys []string
	var possible []model.Key
	for _, k := range keys {
		if ob.Have.Generations[k].Phase() != model.OneKey {
			possible = append(possible, k)
		} else if err := cannotBegin(ob, k); err != nil {
			whys = append(whys, fmt.Sprintf("the %s cannot be rotated: %v", k, err))
		} else {
			possible = append(possible, k)
		}
	}
	if len(whys) > 0 && len(possible) > 0 {
		names := lists.Map(possible, pki.CAOf)
		whys = append(whys, fmt.Sprintf("to rotate only the %s, run: quorate rotate ca %s", step.CANames(possible), model.Join(names, " ")))
	}
	return strings.Join(whys, "\n")
}

func cannotBegin(ob *observe.Observation, key model.Key) error {
	if why := ob.Goal.NoCARotation(key); why != "" {
		return errors.New(why)
	}
	if why := ob.Have.MissingKeys.Why; why != "" {
		return errors.New(why)
	}
	if _, err := ob.Shared.AdvanceCA(key, ob.Have.Generations[key]+1, 0, time.Now()); err != nil {
		return err
	}
	for _, other := range model.CAKeys {
		if other != key && bytes.Equal(ob.Shared.Of(other).Cert, ob.Shared.Of(key).Cert) {
			return fmt.Errorf("it is also the %s", other)
		}
	}
	for _, id := range ob.LoggedIn() {
		if err := otherFiles(ob, id, key); err != nil {
			return err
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
		for _, arg := range f.Services[flag.of].Argv {
			if value, is := strings.CutPrefix(arg, "--"+flag.name+"="); is && !flag.allows(value, pki.CAOf(key).Pair(at.PKI)) {
				return fmt.Errorf("%s on %s runs with %s, which quorate would not update", flag.of, id, arg)
			}
		}
	}
	if key != model.KubernetesCA {
		return nil
	}
	if _, err := pki.First(f.KubeletEmbedded); err == nil {
		return fmt.Errorf("%s on %s embeds a client certificate; replace client-certificate-data and client-key-data with "+
			"client-certificate and client-key, both set to %s, and restart the kubelet", at.Kubelet.Kubeconfig, id, at.Kubelet.ClientPEM)
	}
	if _, err := pki.First(f.KubeletServing); err == nil {
		return fmt.Errorf("the kubelet on %s has requested its own serving certificate (serverTLSBootstrap), which quorate does not reissue; "+
			"if that setting is off, delete %s", id, at.Kubelet.ServerPEM())
	}
	return nil
}

// allows reports whether a flag has a value that works throughout a rotation. The flags of single signers never do, because their files
// must have exactly one certificate.
func (f caFlag) allows(value string, ca layout.Pair) bool {
	if f.key {
		return value == ca.Key
	}
	single := slices.ContainsFunc([]string{"-client-cert-file", "-serving-cert-file", "-unknown-cert-file"}, func(end string) bool {
		return strings.HasSuffix(f.name, end)
	})
	return value == "" || value == ca.Cert && !single
}
