package units

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// Findings are the problems that would block a change or put the cluster at risk.
type Findings finding.List

// MarshalJSON encodes the findings with the field names of the released JSON format.
func (all Findings) MarshalJSON() ([]byte, error) {
	if all == nil {
		return []byte("null"), nil
	}
	type one struct {
		Where string `json:"where"`
		What  string `json:"what"`
		So    string `json:"so"`
	}
	return finding.JSON(all, func(f finding.Finding) one { return one{f.Host, f.Problem, f.Impact} })
}

func (all *Findings) add(host, problem, impact string) {
	(*finding.List)(all).Add(finding.Finding{Level: finding.Warning, Host: host, Problem: problem, Impact: impact})
}

// Report describes an inspected cluster, its problems, and what quorate can do with it.
type Report struct {
	Cluster
	Findings Findings `json:"findings"`
	// Supported is true if a cluster file was written. Otherwise, Refused gives the reason.
	Supported bool     `json:"supported"`
	Refused   string   `json:"refused,omitempty"`
	Works     []string `json:"works"`
	WorksNot  []string `json:"worksNot"`

	reasons refusals // the parts of Refused
}

// The operations that such a cluster supports, with and without a cluster file.
var (
	always = []string{
		"quorate adopt: prints this report and changes nothing",
		"quorate doctor lb FILE...: checks the load balancer configuration for settings that break clients",
	}
	withFile = []string{
		"plan, status, etcd status, members and snapshot, kubeconfig, doctor refs",
		"etcd restore and etcd recover, with the key of etcd's CA; to several members only if etcd has neither a loopback address nor " +
			"--force-new-cluster",
		"renewing component certificates before they expire, if quorate has the keys of both the Kubernetes CA and etcd's",
	}
	withOneLayout = []string{
		"rotate encryption-key, rotate service-account-key; with the CA's key, rotate ca --extend",
		"removing workers and control plane nodes: remove them from spec.hosts, but keep them in spec.adopted.hosts",
	}
	worksNot = []string{
		"changing flags, etcd, runtimes or the CA's key on existing hosts: do this manually",
		"reset, token create",
	}
)

// Report evaluates the cluster. Its arguments are the results of File.
func (c Cluster) Report(file []byte, refused error) Report {
	r := Report{Cluster: c, Findings: c.findings(), Works: always}
	if refused != nil {
		r.Refused, r.WorksNot = refused.Error(), []string{"every command that needs a cluster file, since none could be written"}
		r.reasons = refusals{r.Refused}
		if all, ok := errors.AsType[refusals](refused); ok {
			r.reasons = all
		}
		return r
	}
	r.Supported = true
	if layoutsDiffer(file) {
		r.Works = slices.Concat(withFile, always)
		r.WorksNot = append([]string{"adding, removing or moving hosts, restoring onto new ones, upgrades, rotate, roll and drill: " +
			"the hosts differ in their paths or unit names"}, worksNot...)
		return r
	}
	r.Works = slices.Concat(withFile, withOneLayout, always)
	r.WorksNot = worksNot

	roles := "workers and control plane nodes"
	if why := c.preventsGrowth(); why != "" {
		roles = "workers"
		r.WorksNot = append([]string{"adding control plane nodes: " + why}, r.WorksNot...)
	}
	r.Works = slices.Insert(r.Works, 1, "adding "+roles+": add them to spec.hosts; they are cloned from existing hosts, with the CA's key")
	return r
}

func layoutsDiffer(file []byte) bool {
	parsed, _, err := spec.Parse("this cluster's file", file)
	if err != nil { // File returns only valid files
		return false
	}

	return len(parsed.OtherLayouts()) > 0
}

// preventsGrowth returns why no etcd member can be added, or "".
func (c Cluster) preventsGrowth() string {
	if c.etcdVersion != "" && !release.EtcdLearners.In(c.etcdVersion) {
		return "etcd " + c.etcdVersion + " has no learners; upgrade it first"
	}
	for _, h := range c.Hosts {
		if h.runs(model.Etcd) && (etcd.OnLoopback(h.etcdClientURL().String()) || etcd.OnLoopback(h.etcdPeerURL().String())) {
			return "etcd on " + h.Name + " advertises a loopback address"
		}
		s, _ := h.Service("etcd")
		if why := sibling.PreventsJoining(s.flags); why != "" {
			return "etcd on " + h.Name + " has " + why
		}
	}
	return ""
}

// Text returns the human-readable report.
func (r Report) Text() string {
	var b plain.Table
	fmt.Fprintf(&b, "A control plane that runs as hand-written systemd units.\n\nServices\n")
	for _, h := range r.Hosts {
		if h.Problem != "" {
			fmt.Fprintf(&b, "  %s\t%s\tnot inspected: %s\n", h.Name, h.Address, h.Problem)
			continue
		}
		for _, s := range h.Services {
			fmt.Fprintf(&b, "  %s\t%s\t%s\tunit %s, %s, %s\t%s\t%s\n", h.Name, h.Address, s.Component, s.Unit, s.Active, s.Enabled, s.Binary,
				strings.Join(s.Files, " "))
		}
	}
	r.flags(&b)
	r.certificates(&b)
	r.balancers(&b)
	r.kubeconfigs(&b)
	b.WriteString("\nNodes\n")
	switch {
	case r.NodesErr != "":
		fmt.Fprintf(&b, "  unknown: %s\n", r.NodesErr)
	case r.stored != "":
		fmt.Fprintf(&b, "  the API server could not be queried; %d read from %s\n", len(r.Nodes), r.stored)
	case len(r.Nodes) == 0:
		b.WriteString("  none has registered\n")
	}
	for _, address := range slices.Sorted(maps.Keys(r.Nodes)) {
		fmt.Fprintf(&b, "  %s  %s\n", r.Nodes[address], address)
	}
	if len(r.Findings) > 0 {
		b.WriteString("\nFindings\n" + finding.Text(r.Findings))
	}
	if r.Refused != "" {
		fmt.Fprintf(&b, "\nNo cluster file can be written\n  %s\n", strings.Join(r.reasons, "\n  "))
	}
	fmt.Fprintf(&b, "\nSupported on this cluster\n  %s\nNot supported\n  %s\n",
		strings.Join(r.Works, "\n  "), strings.Join(r.WorksNot, "\n  "))
	return b.String()
}

// flags writes each component's flags. A value is prefixed with its hosts unless all hosts share it.
func (r Report) flags(b *plain.Table) {
	for _, component := range r.components() {
		values := map[string]map[string][]string{} // hosts by value, by flag
		var names, on []string
		for _, h := range r.Hosts {
			s, is := h.Service(component)
			if !is {
				continue
			}
			on = append(on, h.Name)
			for _, f := range s.Flags {
				if values[f.Name] == nil {
					values[f.Name] = map[string][]string{}
					names = append(names, f.Name)
				}
				v := strings.Join(f.Values, " ")
				values[f.Name][v] = append(values[f.Name][v], h.Name)
			}
		}
		if len(names) == 0 {
			continue
		}
		fmt.Fprintf(b, "\nFlags of %s (%s)\n", component, strings.Join(on, ", "))
		for _, name := range names {
			for _, v := range slices.Sorted(maps.Keys(values[name])) {
				who := ""
				if hosts := values[name][v]; len(hosts) < len(on) {
					who = strings.Join(hosts, ", ") + ": "
				}
				form := "  %s--%s=%s\n"
				if len(name) == 1 { // nginx-style flag
					form = "  %s-%s %s\n"
				}
				fmt.Fprintf(b, form, who, name, v)
			}
		}
	}
}

func (r Report) components() (out []string) {
	for _, h := range r.Hosts {
		for _, s := range h.Services {
			out = append(out, s.Component)
		}
	}
	return lists.Set(out)
}

// section writes a titled list, merging the lines that several hosts share.
func section[T any](b *plain.Table, title string, hosts []Host, of func(Host) []T, line func(T) string) {
	var by lists.Groups[string, string]
	for _, h := range hosts {
		for _, one := range of(h) {
			by.Add(line(one), h.Name)
		}
	}
	title = "\n" + title + "\n"
	for l, on := range by.All() {
		fmt.Fprintf(b, "%s  %s (%s)\n", title, l, strings.Join(on, ", "))
		title = ""
	}
}

func (r Report) certificates(b *plain.Table) {
	section(b, "Certificates", r.Hosts, func(h Host) []Certificate { return h.Certs }, func(c Certificate) string {
		if c.Problem != "" {
			return fmt.Sprintf("%s: %s", c.Path, c.Problem)
		}
		kind := ""
		if c.CA {
			kind = ", a CA"
		}
		return fmt.Sprintf("%s: %s%s\n      issued by %s, %s, expires %s\n      for %s", c.Path, c.Subject, kind, c.Issuer, c.Key,
			c.Until.Format(time.DateOnly),
			cmp.Or(strings.Join(c.Names, " "), "no name"))
	})
	section(b, "Private keys (their contents are never shown)", r.Hosts, func(h Host) []Key { return h.Keys }, func(k Key) string {
		return fmt.Sprintf("%s: mode %s, owner %s", k.Path, k.Mode, k.Owner)
	})
}

func (r Report) balancers(b *plain.Table) {
	section(b, "Load balancers", r.Hosts, func(h Host) []Balancer { return h.Balancers }, func(l Balancer) string {
		out := fmt.Sprintf("%s: %s, unit %s", l.Path, l.Kind, l.Unit)
		if l.Problem != "" {
			return fmt.Sprintf("%s: unit %s: %s", l.Path, l.Unit, l.Problem)
		}
		for _, p := range l.Pools {
			out += fmt.Sprintf("\n      %s routes to %s", p.Name, strings.Join(p.Servers, ", "))
			if len(p.Down) > 0 {
				out += "; marked down: " + strings.Join(p.Down, ", ")
			}
		}
		for _, n := range l.Notes {
			out += "\n      " + n
		}
		return out
	})
}

func (r Report) kubeconfigs(b *plain.Table) {
	section(b, "Kubeconfigs", r.Hosts, func(h Host) []Kubeconfig { return h.Confs }, func(k Kubeconfig) string {
		return k.Path + ": " + cmp.Or(k.Problem, k.Server)
	})
}
