package scratch

import (
	"bytes"
	"cmp"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
)

// Options describe the cluster that a snapshot was taken from. All are optional.
type Options struct {
	Version     string // of the kube-apiserver binary
	ServiceCIDR string
	Flags       map[string]string // of the cluster's API server, without dashes; only those that affect reading are used
}

// OptionsOf returns the options that a cluster file sets.
func OptionsOf(file *spec.Cluster) Options {
	o := Options{Version: file.Spec.Kubernetes.Version, ServiceCIDR: file.Spec.Network.ServiceCIDR, Flags: map[string]string{}}
	for name, values := range file.Spec.Components[model.APIServer.String()].ExtraArgs {
		o.Flags[name] = values.Last()
	}
	return o
}

// flags returns the API server's flags that depend on the cluster. Every API version is served, because a stored kind may have
// been enabled only when the snapshot was taken.
func (o Options) flags(snapshot string) (flags []string, err error) {
	prefix := o.Flags["etcd-prefix"]
	if prefix == "" && snapshot != "" {
		if prefix, err = storedPrefix(snapshot); err != nil {
			return nil, err
		}
	}
	services := cmp.Or(o.ServiceCIDR, "10.96.0.0/12")
	flags = []string{"--service-cluster-ip-range=" + services, "--advertise-address=" + spec.Ranges(services)[0].Addr().Next().String(),
		"--etcd-prefix=" + cmp.Or(prefix, "/registry"), "--runtime-config=api/all=true"}
	for _, name := range []string{"feature-gates", "emulated-version"} { // they determine which kinds and fields exist
		if value := o.Flags[name]; value != "" {
			flags = append(flags, "--"+name+"="+value)
		}
	}
	if !release.NoInsecureServing.In(o.Version) { // by default, any local user could read the Secrets there
		flags = append(flags, "--insecure-port=0")
	}
	if release.ControlPlaneEgress.In(o.Version) {
		flags = append(flags, "--egress-selector-config-file=egress.yaml")
	}
	return flags, nil
}

// environment keeps an API server without the egress selector from reaching the live cluster, with a proxy that cannot exist.
func (o Options) environment() []string {
	if release.ControlPlaneEgress.In(o.Version) {
		return nil
	}
	return []string{"HTTPS_PROXY=http://" + layout.Loopback + ":0"}
}

// livePath returns the check that shows that the API server has started. /readyz would fail if Secrets cannot be decrypted.
func (o Options) livePath() string {
	if release.Readyz.In(o.Version) {
		return "/livez"
	}
	return "/healthz"
}

// storedPrefix finds the --etcd-prefix that a snapshot was written with, by a namespace that every cluster has.
func storedPrefix(snapshot string) (prefix string, err error) {
	db, err := etcd.OpenDatabase(snapshot)
	if err != nil {
		return "", err
	}
	defer db.Close()
	err = db.Changes("/", func(_ []byte, kv *mvccpb.KeyValue, _ bool) error {
		if before, is := bytes.CutSuffix(kv.Key, []byte("namespaces/kube-system")); is && bytes.HasSuffix(before, []byte("/")) &&
			(prefix == "" || len(before) < len(prefix)) {
			prefix = string(before)
		}
		return nil
	})
	return cmp.Or(prefix, "/registry"), err
}
