package spec

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/yamlnode"
)

// Marshal returns the cluster as canonical YAML: fields in declaration order, maps sorted, and absent values omitted. Equal clusters
// yield equal bytes.
func Marshal(c *Cluster) ([]byte, error) { return yamlnode.Marshal(toNode(reflect.ValueOf(*c))) }

// Redacted returns the copy of c that is stored in the cluster: it has no SSH settings, CA key file or drills. Hosts that share a
// forwarded address, and differ only by port, get their internal addresses instead.
func Redacted(c *Cluster) *Cluster {
	out := *c
	out.Spec.SSH, out.Spec.PKI.CAKeyFile, out.Spec.Drills = SSH{}, "", Drills{}
	out.Spec.Keep = c.Spec.Keep.withFiles(baseName) // the directories are specific to this machine
	if c.Spec.Network.KeepsProxyMode {              // in the copy, the default would ask for a switch
		out.Spec.Network.ProxyMode = ""
	}
	out.Spec.Hosts = slices.Clone(c.Spec.Hosts)
	sharing := map[string]int{}
	for _, h := range c.Spec.Hosts {
		sharing[h.Address]++
	}
	for i := range out.Spec.Hosts {
		h := &out.Spec.Hosts[i]
		h.SSH = nil
		if sharing[h.Address] > 1 {
			h.Address = h.InternalAddress
		}
	}
	return &out
}

// WithoutPaths is like Redacted, but does not say where the remaining local files are.
func WithoutPaths(c *Cluster) *Cluster {
	out := Redacted(c)
	out.Spec.PatchesFolder = ""
	if c.Spec.Network.cniIsFile() {
		out.Spec.Network.CNI = ""
	}
	if vip := c.Spec.LoadBalancer.VIP; vip != nil {
		out.Spec.LoadBalancer.VIP = new(*vip)
		out.Spec.LoadBalancer.VIP.PasswordFile = baseName(vip.PasswordFile)
	}
	return out
}

// toNode is the reverse of decoder.value.
func toNode(v reflect.Value) *yaml.Node {
	scalar := func(tag, value string) *yaml.Node {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: tag, Value: value}
	}
	switch v.Kind() {
	case reflect.Invalid:
		return scalar("!!null", "null")
	case reflect.Pointer, reflect.Interface:
		return toNode(v.Elem())
	case reflect.Struct:
		n := &yaml.Node{Kind: yaml.MappingNode}
		for _, f := range fieldsOf(v.Type()) {
			if fv := v.FieldByIndex(f.index); !f.optional || !fv.IsZero() {
				n.Content = append(n.Content, scalar("!!str", f.key), toNode(fv))
			}
		}
		return n
	case reflect.Map:
		n := &yaml.Node{Kind: yaml.MappingNode}
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
		for _, k := range keys {
			n.Content = append(n.Content, scalar("!!str", k.String()), toNode(v.MapIndex(k)))
		}
		return n
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[Values]() && v.Len() == 1 {
			return toNode(v.Index(0))
		}
		n := &yaml.Node{Kind: yaml.SequenceNode}
		for i := range v.Len() {
			n.Content = append(n.Content, toNode(v.Index(i)))
		}
		return n
	case reflect.String:
		if n, is := IntOrPercent(v.String()).number(); is && v.Type() == reflect.TypeFor[IntOrPercent]() {
			return scalar("!!int", strconv.Itoa(n))
		}
		return scalar("!!str", v.String())
	case reflect.Bool:
		return scalar("!!bool", strconv.FormatBool(v.Bool()))
	case reflect.Float32, reflect.Float64:
		if f := v.Float(); f == math.Trunc(f) && math.Abs(f) < 1<<53 {
			return scalar("!!int", strconv.FormatInt(int64(f), 10)) // JSON decodes all numbers as floats
		}
		return scalar("!!float", strconv.FormatFloat(v.Float(), 'g', -1, 64))
	}
	return scalar("!!int", fmt.Sprint(v.Interface()))
}
