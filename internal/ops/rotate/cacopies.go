package rotate

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

const usualPlaces = "/etc /opt /root/.kube /home/*/.kube " + layout.AddedCAs

//go:embed cacopies.sh
var copiesText string

var copiesScript = "PLACES='" + usualPlaces + "'\n" + copiesText

// otherCopies returns notes about the copies of CA certificates on the hosts that quorate does not update, with their consequence. It
// refuses if a component reads one of them.
// With newKey, such a component would stop working, so a failed search is refused too.
func otherCopies(ctx context.Context, hosts map[model.HostID]host.Host, ob *observe.Observation, keys []model.Key, newKey bool,
	consequence func(pki.Signer) string) (notes []string, _ error) {
	ctx, cancel := limits.With(ctx, limits.Search)
	defer cancel()
	ids, searched := ob.LoggedIn(), map[string]bool{}
	for _, k := range keys {
		ca := ob.Shared.Of(k)
		if searched[string(ca.Cert)] {
			continue
		}
		searched[string(ca.Cert)] = true
		replies, errs := make([]host.Reply, len(ids)), make([]error, len(ids))
		host.Each(ids, func(i int, id model.HostID) {
			var used []string
			if used, errs[i] = filesInUse(ob, id); errs[i] != nil {
				return
			}
			replies[i], errs[i] = host.Query(ctx, hosts[id], host.Script{What: "find copies of the " + k.String(), Text: copiesScript,
				Args: []string{needles(ca), strings.Join(updated(ob, id), " "), strings.Join(used, " "), ob.Goal.Layout.Kubelet.Root}})
		})
		var where lists.Groups[string, model.HostID]
		for i, id := range ids {
			if errs[i] != nil && newKey {
				return nil, RefusedError(fmt.Sprintf("%s could not be searched for copies of the %s that a component may read (%s); "+
					"correct that, and run the command again", id, k, host.Reason(errs[i], string(id))))
			} else if errs[i] != nil {
				notes = append(notes, fmt.Sprintf("%s could not be searched for copies of the %s (%s)", id, k, host.Reason(errs[i], string(id))))
			}
			for line := range strings.Lines(replies[i].Text("copies")) {
				kind, file, _ := strings.Cut(plain.Line(strings.TrimSpace(line)), " ")
				if kind == "used" {
					return nil, RefusedError(fmt.Sprintf("a component on %s reads a copy of the %s from %s, which quorate would not update; "+
						"point it to %s, or make that copy a symbolic link to it", id, k, file, pki.CAOf(k).Path(ob.Goal.Layout.PKI)))
				} else if kind == "other" {
					where.Add(file, id)
				}
			}
		}
		notes = append(notes, copyNotes(&where, k, consequence(ca))...)
	}
	return notes, nil
}

// copyNotes describes the copies of a CA, given the hosts that have each file.
func copyNotes(where *lists.Groups[string, model.HostID], k model.Key, consequence string) (notes []string) {
	var found []string
	for file, on := range where.All() {
		if at := file + " on " + model.Join(on, ", "); path.Base(file) == "calico-kubeconfig" {
			notes = append(notes, "Calico updates its copy of the "+k.String()+" when its pod on the node is re-created: "+at)
		} else {
			found = append(found, at)
		}
	}
	if len(found) > 0 {
		notes = append(notes, fmt.Sprintf("these copies of the %s are not updated, %s: %s", k, consequence, lists.Abridge(found, "; ", 10)))
	}
	return notes
}

// needles returns text that identifies a CA's certificate, one alternative a line: a line of its signature in PEM, and that line as it
// appears in a kubeconfig, at each of the three possible offsets in base64.
func needles(ca pki.Signer) string {
	lines := strings.Split(strings.TrimSpace(string(ca.Trusted()[0])), "\n")
	line := lines[len(lines)-3] // the last full one
	all := []string{line}
	for offset := range 3 {
		all = append(all, base64.StdEncoding.EncodeToString([]byte(line[offset:offset+60])))
	}
	return strings.Join(all, "\n")
}

// updated returns the files on a host that get the current CA certificates.
func updated(ob *observe.Observation, id model.HostID) []string {
	h, at := ob.Have.At(id), ob.Goal.Layout.PKI
	if !h.Keys.Is(model.SharedKeys) && !h.Keys.Is(model.PublicKeys) {
		return nil
	}
	paths := slices.Collect(maps.Keys(ob.Facts[id].Trusted))
	for _, k := range lists.Where(model.CAKeys, h.Trusts) {
		paths = append(paths, pki.CAOf(k).Pair(at).Cert, pki.CAOf(k).Pair(at).Key)
	}
	for _, s := range ob.Goal.Host(id).Services {
		if s != nil {
			for _, c := range s.Copies {
				paths = append(paths, c.To)
			}
		}
	}
	return paths
}

// filesInUse returns the paths that a host's components read. A kubelet reads its bootstrap kubeconfig only when it has no certificate.
func filesInUse(ob *observe.Observation, id model.HostID) (paths []string, _ error) {
	f := ob.Facts[id]
	if f.Inventory.LacksComponents() {
		return nil, inventory.ErrIncomplete
	}

	for c, s := range f.Services {
		if ob.Goal.Host(id).Services[c] == nil {
			continue
		}
		if ob.Have.Origins.Adopted() {
			paths = lists.Add(paths, f.Inventory.Components[c].Paths(func(f inventory.File) bool { return !f.Bootstrap })...)
		} else {
			paths = lists.Add(paths, pathsIn(cmp.Or(strings.Join(s.Argv, " "), s.Manifest)+" "+s.Config)...)
		}
	}
	for _, flag := range f.EtcdFlags {
		paths = lists.Add(paths, pathsIn(flag.Value)...)
	}
	return paths, nil
}

func pathsIn(settings string) (paths []string) {
	for _, m := range files.AnyPath.FindAllStringSubmatch(settings, -1) {
		if !strings.Contains(m[1], "bootstrap") {
			paths = append(paths, m[1])
		}
	}
	return paths
}
