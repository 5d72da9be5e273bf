package spec

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/release"
)

// Default returns a copy of c with defaults for absent keys and a leading v on the version. It expands ~ to the home directory and
// resolves relative paths against dir. It does not merge spec.ssh into the hosts; HostSSH does that.
func Default(c *Cluster, dir string) *Cluster {
	out := *c
	if out.Spec.LoadBalancer.Kind == HAProxyBalancer && out.Spec.LoadBalancer.HAProxy == nil {
		out.Spec.LoadBalancer.HAProxy = &HAProxy{}
	}
	out.Spec.Hosts = slices.Clone(c.Spec.Hosts)
	out.Spec.canonicalAddresses()
	if out.Spec.Adopted != nil && out.Spec.Origins().AdoptedKubeadm() && out.Spec.Network.ProxyMode == "" {
		out.Spec.Network.KeepsProxyMode = true
	}
	if out.Spec.Adopted != nil && !release.NFTablesByDefault.In(out.Spec.Kubernetes.Version) {
		out.Spec.Network.ProxyMode = cmp.Or(out.Spec.Network.ProxyMode, "iptables")
	}
	fillDefaults(reflect.ValueOf(&out).Elem())
	if v := "v" + out.Spec.Kubernetes.Version; fullVersion.MatchString(v) {
		out.Spec.Kubernetes.Version = v
	}
	out.Spec.SSH = located(out.Spec.SSH, dir)
	if vip := out.Spec.LoadBalancer.VIP; vip != nil {
		vip.PasswordFile = locate(vip.PasswordFile, dir)
		vip.AdvertMilliseconds = cmp.Or(vip.AdvertMilliseconds, map[string]int{BuiltinBalancer: 100}[out.Spec.LoadBalancer.Kind], 1000)
	}
	if out.Spec.Network.cniIsFile() {
		out.Spec.Network.CNI = locate(out.Spec.Network.CNI, dir)
	}
	out.Spec.Keep = out.Spec.Keep.withFiles(func(path string) string { return locate(path, dir) })
	out.Spec.PatchesFolder = locate(out.Spec.PatchesFolder, dir)
	for i := range out.Spec.Hosts {
		h := &out.Spec.Hosts[i]
		h.InternalAddress = h.Internal()
		if h.SSH != nil {
			s := located(*h.SSH, dir)
			h.SSH = &s
		}
	}
	return &out
}

// fillDefaults sets zero fields to the value of their default tag.
func fillDefaults(v reflect.Value) {
	for _, f := range fieldsOf(v.Type()) {
		fv, def := v.FieldByIndex(f.index), f.Tag.Get("default")
		switch {
		case fv.Kind() == reflect.Struct:
			fillDefaults(fv)
		case fv.Kind() == reflect.Pointer && fv.Elem().Kind() == reflect.Struct:
			own := reflect.New(fv.Type().Elem())
			own.Elem().Set(fv.Elem())
			fv.Set(own)
			fillDefaults(own.Elem())
		case def == "" || !fv.IsZero():
		case fv.Kind() == reflect.String:
			fv.SetString(def)
		case fv.Kind() == reflect.Int:
			n, _ := strconv.Atoi(def)
			fv.SetInt(int64(n))
		}
	}
}

func located(s SSH, dir string) SSH {
	s.KeyFile = locate(s.KeyFile, dir)
	s.PasswordFile = locate(s.PasswordFile, dir)
	s.JumpPasswordFile = locate(s.JumpPasswordFile, dir)
	s.SudoPasswordFile = locate(s.SudoPasswordFile, dir)
	s.KnownHostsFile = locate(s.KnownHostsFile, dir)
	return s
}

// locate expands ~ in a path from the cluster file, or resolves it against dir.
func locate(path, dir string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		home, err := os.UserHomeDir()
		if err != nil {
			return path
		}
		return filepath.Join(home, rest)
	}
	return filepath.Join(dir, path)
}

// cniIsFile reports whether cni names a manifest rather than a built-in choice.
func (n Network) cniIsFile() bool {
	return strings.ContainsAny(n.CNI, "/\\") || isManifest(n.CNI)
}

func isManifest(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}
