package step

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/node/transfer"
	"quorate.dev/quorate/internal/util/lists"
)

// placeScript says of files, named as in a store, where they lie with the digest
// that their folder is named by. A changed one is kept elsewhere for who wants to
// know how; its successor takes its place at once.
const placeScript = `for p; do
	wants=${p#sha256/}; wants=${wants%%/*}
	for d in $AT_SEED $AT_STORE; do
		[ -s "$d/$p" ] || continue
		is=$(digests "$d/$p")
		if [ "${is%% *}" = "$wants" ]; then echo "there $p $d"; break; fi
		[ "$d" = $AT_STORE ] || continue
		k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)$d/$p
		(umask 077 && mkdir -p "${k%/*}") && cp -p "$d/$p" "$k" && chmod 600 "$k" && echo "changed $p $k"
	done
done`

// holdScript says where files lie on a host that hands them to others.
const holdScript = `for p; do
	for d in $AT_SEED $AT_STORE; do [ ! -s "$d/$p" ] || { echo "there $p $d"; break; }; done
done`

// inStore is an artefact's path in a store.
func inStore(f artifact.File) string { return path.Join("sha256", f.SHA256, f.Name) }

// place returns where artefacts lie on the host, by their names: found there already (a
// bundle on the disk, a lab's shared folder), or brought from another host or from here.
func place(ctx context.Context, e Env, files []artifact.File) (map[string]string, error) {
	if i := slices.IndexFunc(files, func(f artifact.File) bool { return f.SHA256 == "" }); i >= 0 {
		return nil, fmt.Errorf("%s: %s is needed now but was not when the run started; run quorate artifacts build, then apply again",
			e.Host.Name(), files[i].Name)
	}
	own := e.Goal.Layout.Own
	out, err := sh(ctx, e, "", e.Goal.Layout.Script(service.DigestScript+placeScript), lists.Map(files, inStore)...)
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
	e = e.supplied()
	where, at, to := map[string]string{}, there(out), e.peer(e.Host)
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
	e.askHolders(ctx, lacks)
	return where, e.Depot.Deliver(ctx, to, lacks, transfer.Notes{Say: e.Say, Progress: e.Progress})
}

// there reads where files lie, by their paths in a store.
func there(out string) map[string]string {
	at := map[string]string{}
	for l := range strings.Lines(out) {
		if w := strings.Fields(l); len(w) == 3 && w[0] == "there" {
			at[w[1]] = path.Join(w[2], w[1])
		}
	}
	return at
}

// supplied has a depot: the run's, or one for the step alone.
func (e Env) supplied() Env {
	e.Depot = cmp.Or(e.Depot, &transfer.Distributor{Port: e.Goal.Layout.Own.HandoverPort})
	return e
}

// peer is a host as the others see it.
func (e Env) peer(h host.Host) transfer.Peer {
	return transfer.Peer{Host: h, Address: e.Have.Hosts[model.HostID(h.Name())].Address}
}

// askHolders asks a host or two that have their programs which of some files they have:
// the host of the step can get them there.
func (e Env) askHolders(ctx context.Context, lacks []transfer.File) {
	lacks = slices.DeleteFunc(slices.Clone(lacks), e.Depot.Held)
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	asked := 0
	for _, id := range e.Have.Critical() {
		h := e.Have.Hosts[id]
		if asked == 2 || len(lacks) == 0 || e.On == nil {
			return
		}
		if string(id) == e.Host.Name() || !h.Up() || h.Binaries.Or("") == "" || e.On(id) == nil {
			continue
		}
		asked++
		args := lists.Map(lacks, func(f transfer.File) string { return strings.TrimPrefix(f.At, e.Goal.Layout.Own.Store+"/") })
		out, err := host.Output(ctx, e.On(id), host.Script{What: "list its binaries", Text: e.Goal.Layout.Script(holdScript), Args: args})
		if err != nil {
			continue // then it hands over nothing
		}
		at := there(out)
		for i, f := range lacks {
			if p := at[args[i]]; p != "" {
				e.Depot.Has(e.peer(e.On(id)), f.SHA256, p)
			}
		}
		lacks = slices.DeleteFunc(lacks, e.Depot.Held)
	}
}
