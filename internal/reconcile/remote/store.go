package remote

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/node/transfer"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed place.sh
var placeScript string

//go:embed locate.sh
var holdScript string

// inStore returns an artifact's path in a store.
func inStore(f artifact.File) string { return path.Join("sha256", f.SHA256, f.Name) }

// Place ensures that artifacts are on the host, and returns their paths by name. They may already be there (a bundle on disk, a lab's
// shared directory), or are copied from another host or from this machine.
func Place(ctx context.Context, e Env, files []artifact.File) (map[string]string, error) {
	if i := slices.IndexFunc(files, func(f artifact.File) bool { return f.SHA256 == "" }); i >= 0 {
		return nil, fmt.Errorf("%s: %s is needed now but was not when the run started; run quorate artifacts build, then apply again",
			e.Host.Name(), files[i].Name)
	}
	own := e.Goal.Layout.Own
	out, err := Sh(ctx, e, "verify checksums", e.Goal.Layout.Script(service.DigestScript+placeScript),
		lists.Map(files, inStore)...)
	if err != nil {
		return nil, err
	}
	for l := range strings.Lines(out) {
		if w := strings.Fields(l); len(w) == 3 && w[0] == "changed" {
			e.Say("%s: %s was modified on disk and is being replaced; any service started from the modified file keeps running it until restarted",
				e.Host.Name(), path.Base(w[1]))
			e.Keep(path.Join(own.Store, w[1]), w[2])
		}
	}
	e = e.WithDepot()
	where, at, to := map[string]string{}, parseLocations(out), e.Peer(e.Host)
	var lacks []transfer.File
	for _, f := range files {
		p := at[inStore(f)]
		if p != "" {
			e.Depot.Has(to, f.SHA256, p)
		} else {
			p = path.Join(own.Store, inStore(f))
			lacks = lists.Add(lacks, transfer.File{Blob: f.Blob, At: p})
		}
		where[f.Name] = p
	}
	e.findSources(ctx, lacks)
	return where, e.Depot.Deliver(ctx, to, lacks, transfer.Notes{Say: e.Say, Progress: e.Progress})
}

// Peer returns a host with the address at which other hosts reach it.
func (e Env) Peer(h host.Host) transfer.Peer {
	return transfer.Peer{Host: h, Address: e.Have.Hosts[model.HostID(h.Name())].Address}
}

// PlaceAndLink puts binaries into the host's store, and links to each from the path that at returns for its name.
func PlaceAndLink(ctx context.Context, e Env, files []artifact.File, at func(name string) string) error {
	where, err := Place(ctx, e, files)
	if err != nil {
		return err
	}
	var links []string
	for _, f := range files {
		links = append(links, at(f.Name), where[f.Name], "")
	}
	_, err = Sh(ctx, e, "link binaries", LinkScript, links...)
	return err
}

// LabelScript labels files as executables under SELinux, where systemd starts nothing that has the label of /var/lib. A read-only store
// must be labelled by its owner.
//
//go:embed label.sh
var LabelScript string

// LinkScript creates symlinks from arguments of the form LINK TARGET KEEP .... Each is renamed over the old one, so that the binary is
// never missing. A correct link is left alone, and so is any working one if KEEP is not empty.
//
//go:embed link.sh
var LinkScript string

// WithDepot returns e with a Depot: the run's, or a new one for this step.
func (e Env) WithDepot() Env {
	e.Depot = cmp.Or(e.Depot, &transfer.Distributor{Port: e.Goal.Layout.Own.HandoverPort})
	return e
}

// findSources asks up to two hosts with installed binaries which of the files they have, so that the step's host can copy them from there.
func (e Env) findSources(ctx context.Context, lacks []transfer.File) {
	lacks = slices.DeleteFunc(slices.Clone(lacks), e.Depot.Held)
	ctx, cancel := limits.With(ctx, 2*limits.Query)
	defer cancel()
	queried := 0
	for _, id := range e.Have.Critical() {
		h := e.Have.Hosts[id]
		if queried == 2 || len(lacks) == 0 || e.On == nil {
			return
		}
		if string(id) == e.Host.Name() || !h.Up() || h.Binaries.Or("") == "" || e.On(id) == nil {
			continue
		}
		queried++
		args := lists.Map(lacks, func(f transfer.File) string { return strings.TrimPrefix(f.At, e.Goal.Layout.Own.Store+"/") })
		out, err := host.Output(ctx, e.On(id), host.Script{What: "list its binaries", Text: e.Goal.Layout.Script(holdScript), Args: args})
		if err != nil {
			continue // do not use this host as a source
		}
		at := parseLocations(out)
		for i, f := range lacks {
			if p := at[args[i]]; p != "" {
				e.Depot.Has(e.Peer(e.On(id)), f.SHA256, p)
			}
		}
		lacks = slices.DeleteFunc(lacks, e.Depot.Held)
	}
}

// parseLocations parses a script's output into the files' locations, by their paths in a store.
func parseLocations(out string) map[string]string {
	at := map[string]string{}
	for l := range strings.Lines(out) {
		if w := strings.Fields(l); len(w) == 3 && w[0] == "there" {
			at[w[1]] = path.Join(w[2], w[1])
		}
	}
	return at
}
