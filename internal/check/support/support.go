package support

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	_ "embed"
	"errors"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/plain"
)

//go:embed collect.sh
var collectText string

// fileName matches the file names that are accepted from a host.
var fileName = regexp.MustCompile(`^\w[\w.@-]*$`)

// Bundle describes a support bundle.
type Bundle struct {
	Path    string   `json:"path"`
	Files   int      `json:"files"`
	Unasked []string `json:"unasked"` // the hosts that could not be queried, and why
}

// Pack adds the cluster file and the hosts' diagnostics to files, which maps file names to contents, and returns them all as a tar.gz
// archive.
func Pack(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, files map[string]string) (Bundle, []byte, error) {
	b := Bundle{Unasked: []string{}}
	var mu sync.Mutex
	loggedIn := ob.LoggedIn()
	host.Each(ob.Goal.IDs(), func(_ int, id model.HostID) {
		var a host.Reply
		err := ob.Facts[id].Err
		if slices.Contains(loggedIn, id) {
			a, err = collect(ctx, ob, id, hosts[id])
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			why := string(id) + ": " + host.Reason(err, string(id))
			b.Unasked, files["hosts/"+string(id)+"/unasked.txt"] = append(b.Unasked, why), why+"\n"
			return
		}
		for _, name := range a.Names() {
			if text := a.Text(name); text != "" && fileName.MatchString(name) {
				files["hosts/"+string(id)+"/"+name] = text + "\n"
			}
		}
	})
	slices.Sort(b.Unasked)
	file, known := withoutSecrets(ob.Goal)
	text, err := spec.Marshal(file)
	if err := errors.Join(err, ctx.Err()); err != nil {
		return b, nil, err
	}
	files["cluster.yaml"] = string(text)
	b.Files = len(files)
	packed, err := archive(files, known)
	return b, packed, err
}

func collect(ctx context.Context, ob *observe.Observation, id model.HostID, h host.Host) (host.Reply, error) {
	ctx, cancel := limits.With(ctx, limits.SupportBundle)
	defer cancel()
	at := ob.Goal.LayoutOn(id)
	text := at.Script(service.LogsScript + service.Workloads + collectText)
	return host.Query(ctx, h, host.Script{What: "collect logs", Text: text, Args: at.Units[:]})
}

// archive redacts and packs the files. Everything in a bundle passes through it.
func archive(files map[string]string, known []string) ([]byte, error) {
	var b bytes.Buffer
	zip := gzip.NewWriter(&b)
	w := tar.NewWriter(zip)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text := plain.Text(scrub(files[name], known))
		err := w.WriteHeader(&tar.Header{Name: "support/" + name, Mode: 0o600, Size: int64(len(text)), ModTime: time.Now().Truncate(time.Second)})
		if err == nil {
			_, err = w.Write([]byte(text))
		}
		if err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.Close(), zip.Close())
	return b.Bytes(), err
}
