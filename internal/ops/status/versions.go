package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// Version compares the running versions of a component with the one in the cluster file.
type Version struct {
	Component string    `json:"component"`
	File      string    `json:"file"`
	Running   []Running `json:"running"`          // one entry per version, with the file's first
	Advice    string    `json:"advice,omitempty"` // a newer release, and why to upgrade to it; containerd may have a line for runc
}

// Running is one version of a component and the hosts that run it.
type Running struct {
	Version string         `json:"version"` // "unknown" if the process does not report it
	Hosts   []model.HostID `json:"hosts"`
}

// asFile reports whether no version other than the file's is running.
func (v Version) asFile() bool {
	return len(v.Running) == 0 || len(v.Running) == 1 && v.Running[0].Version == v.File
}

// versions records the versions of the components that quorate ships, which excludes nginx and the pod network routes.
func (s *Status) versions(ob *observe.Observation) {
	s.Versions = []Version{}
	for v := range model.NumComponents {
		one := Version{Component: v.String(), File: ob.Goal.Artifacts.Versions.Of(v.String()), Running: []Running{}}
		if one.File == "" {
			continue
		}
		at := map[string][]model.HostID{}
		for _, id := range ob.IDs() {
			h, wanted := ob.Goal.Hosts[id]
			if wanted && h.Services[v] == nil {
				continue // it runs as an ordinary pod, as kube-proxy may
			}
			if f := ob.Facts[id]; f.Err == nil && f.Up(v) {
				is := f.Services[v].Version
				if full := ob.Have.Hosts[id].Components[v].Version; release.Binary(full) == is {
					is = full
				}
				if is == "" && (ob.Have.Hosts[id].Origin.Found() || wanted && h.Services[v].IsAdopted()) {
					continue // adopted components may not report a version
				}
				is = cmp.Or(is, "unknown")
				at[is] = append(at[is], id)
			}
		}
		for is, hosts := range at {
			one.Running = append(one.Running, Running{is, hosts})
		}
		slices.SortFunc(one.Running, func(a, b Running) int {
			return cmp.Or(model.Ordinal(b.Version == one.File)-model.Ordinal(a.Version == one.File), strings.Compare(a.Version, b.Version))
		})
		if v == model.Etcd && !ob.Goal.WantsVersion(v) && len(one.Running) > 0 { // the file does not pin a version
			one.File = one.Running[0].Version
		}
		harmful := v == model.Etcd && slices.ContainsFunc(ob.Versions(model.APIServer), func(api string) bool {
			return release.EtcdMayReject(api, release.Newest("etcd", one.File))
		})
		switch {
		case len(one.Running) == 0 || !one.asFile():
		case !harmful:
			one.Advice = release.Advice(strings.Replace(one.Component, model.APIServer.String(), "kubernetes", 1), one.File)
		case release.Compare(one.File, release.EtcdForOldClusters) < 0:
			one.Advice = "etcd " + one.File + " has known flaws; artifacts.versions.etcd: " + release.EtcdForOldClusters + " fixes them"
		}
		if v == model.Containerd && len(one.Running) > 0 && ob.Goal.InstallsRuntime() {
			one.Advice = strings.TrimSpace(one.Advice + "\n" + release.Advice("runc", ob.Goal.Artifacts.Versions.Runc))
		}
		s.Versions = append(s.Versions, one)
	}
}

// agreed lists the running versions if they all match the file, and otherwise returns "".
func (s Status) agreed() string {
	var parts []string
	for _, v := range s.Versions {
		switch {
		case !v.asFile():
			return ""
		case len(v.Running) == 0:
			continue
		}
		name := "Kubernetes"
		if v.Component == model.Etcd.String() || v.Component == model.Containerd.String() {
			name = v.Component
		}
		parts = lists.Add(parts, name+" "+v.File)
	}
	return strings.Join(parts, ", ")
}

// differing returns a row for each component whose running versions differ from the file's.
func (s Status) differing() (rows [][]string) {
	for _, v := range s.Versions {
		if v.asFile() {
			continue
		}
		var runs []string
		for _, r := range v.Running {
			if len(v.Running) == 1 {
				runs = append(runs, r.Version+" everywhere")
				continue
			}
			runs = append(runs, fmt.Sprintf("%s on %s", r.Version, list(r.Hosts)))
		}
		rows = append(rows, []string{v.Component, strings.Join(runs, "; "), v.File})
	}
	return rows
}

// AwaitsUpgrade completes the status of a cluster that was assessed at its running versions. ob compares it with the file's.
func (s *Status) AwaitsUpgrade(ob *observe.Observation) {
	running := s.Kubernetes
	s.Kubernetes = ob.Goal.File.Spec.Kubernetes.Version
	s.versions(ob)
	s.note("the upgrade from Kubernetes %s to %s is pending; `quorate doctor upgrade` shows whether anything blocks it", running, s.Kubernetes)
}
