package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// shownHosts is how many hosts the summary lists.
const shownHosts = 12

// Summary returns the report without its inventory: an overview of the cluster, and what to know before changing it.
func (r Report) Summary() string {
	var b strings.Builder
	r.overview(&b, r.Hosts[:min(len(r.Hosts), shownHosts)])
	fmt.Fprintf(&b, "\nRun with --verbose or --report FILE for the details: certificates (%d), differences from kubeadm's defaults (%d),\n"+
		"workloads (%d), webhooks and API services (%d), and files that contain a server's address (%d).\n", len(r.Certificates),
		len(r.differenceLines()), len(r.Workloads), len(r.Webhooks)+len(r.APIServices), len(r.References))
	return b.String()
}

// Text returns the full report.
func (r Report) Text() string {
	var b strings.Builder
	r.overview(&b, r.Hosts)
	section(&b, "Versions", lists.Map(r.Versions, func(v Version) string {
		return fmt.Sprintf("%s %s on %s", v.Component, v.Version, strings.Join(v.Hosts, ", "))
	}))
	section(&b, "Differences from kubeadm's defaults", r.differenceLines())
	section(&b, "Pod network", r.CNI)
	section(&b, "System workloads", r.Workloads)
	section(&b, "Admission webhooks", r.Webhooks)
	section(&b, "Aggregated API services", r.APIServices)
	section(&b, "Other files that contain the address of a control plane node or etcd member",
		lists.Map(r.References, func(f Reference) string { return f.Host + ": " + f.Path }))
	section(&b, "Certificates", lists.Map(r.Certificates, Certificate.String))
	section(&b, "Left unchanged unless the cluster file asks for a change", r.Kept)
	section(&b, "Safeguards that are missing until the first apply", r.Missing)
	return b.String()
}

func (r Report) overview(b *strings.Builder, hosts []HostReport) {
	fmt.Fprintf(b, "Cluster %s: Kubernetes %s, set up by %s\n", r.Cluster, r.Kubernetes, cmp.Or(r.Tool, r.From))
	if r.Plugin != "" {
		fmt.Fprintf(b, "  network plugin: %s\n", r.Plugin)
	}
	fmt.Fprintf(b, "  etcd: %s\n  endpoint: %s\n  API access: %s\n  pod DNS: %s\n\n", r.Etcd, cmp.Or(r.Endpoint, "none"),
		r.LoadBalancer, r.PodDNS)
	var table plain.Table
	table.Row("NAME", "ROLES", "ADDRESS", "OS", "RUNTIME", "KUBELET CONNECTS TO")
	for _, h := range hosts {
		table.Row(h.Name, strings.Join(h.Roles, ","), h.Address, cmp.Or(h.OS, "-"), cmp.Or(h.Runtime, "-"), cmp.Or(h.Way, "-"))
	}
	b.WriteString(table.String())
	if more := len(r.Hosts) - len(hosts); more > 0 {
		fmt.Fprintf(b, "and %d more\n", more)
	}
	var all finding.List
	for _, f := range r.Oddities {
		all.Add(f)
	}
	if all.Sort(); len(all) > 0 {
		b.WriteString("\n" + finding.Text(all))
	}
	section(b, "Timers that keep running (quorate does not coordinate with them, and new nodes do not get them)",
		lists.Map(r.Timers, func(t Timer) string {
			return fmt.Sprintf("%s runs %s on %s", t.Name, strings.Join(t.Runs, " and "), strings.Join(t.Hosts, ", "))
		}))
	title := "If a tool set up this cluster, running it again after a change by quorate may"
	if r.Tool != "" {
		title = "Running " + r.Tool + " again, unless you first make the same changes in its configuration, would"
	}
	section(b, title, r.Undoes)
}

func section(b *strings.Builder, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}

// differenceLines formats the differences, merging those that several hosts share into one line.
func (r Report) differenceLines() []string {
	var all finding.List
	for _, d := range r.Differences {
		all.Add(finding.Finding{Host: d.Host, File: d.Where, Problem: d.What})
	}
	slices.SortStableFunc(all, func(a, b finding.Finding) int { return strings.Compare(a.File, b.File) })
	return lists.Map(all, finding.Finding.Summary)
}

// String returns the certificate's entry in the report.
func (c Certificate) String() string {
	line := fmt.Sprintf("%s: %s  %s, %s, valid until %s (%d days)", c.Host, c.Path, c.Subject, c.Key, c.NotAfter.Format(time.DateOnly), c.Days)
	if c.CA && !c.HasKey {
		line += ", key not on this host"
	}
	if len(c.SANs) > 0 {
		line += "\n    " + strings.Join(c.SANs, ", ")
	}
	return line
}
