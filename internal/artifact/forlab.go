package artifact

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/lists"
)

// QuickestForLab is Quickest for a throwaway cluster of the systemd flavour. Where other components would have to be compiled, it
// chooses Debian's versions of them, if the hosts can run those, and the CoreDNS that takes least time to get.
func QuickestForLab(ctx context.Context, store *Store, trust Trust, debian12 bool, progress func(Event)) (Choice, error) {
	d := findDebian(store)
	if !debian12 {
		d.archive.Keyring = ""
	}
	return d.quickestForLab(ctx, trust, progress)
}

func (d debian) quickestForLab(ctx context.Context, trust Trust, progress func(Event)) (Choice, error) {
	u, err := NewUpstream(d.store, trust)
	if err != nil {
		return Choice{}, err
	}
	c, err := quickest(ctx, d.store, u, progress)
	if err != nil {
		return Choice{}, err
	}
	v, err := Resolve(c.Version, nil)
	if err != nil {
		return Choice{}, err
	}
	need := Flavour("systemd", false)
	need.Binaries = append(need.Binaries, "coredns")
	missing, err := d.store.Missing(v, runtime.GOARCH, need)
	if err != nil || len(missing) == 0 || u.reachable(ctx) == nil {
		return c, err
	}
	components := lists.Map(missing, func(m string) string { return strings.Fields(m)[0] })
	var dns string
	var wg sync.WaitGroup
	if image, _ := ImageRef(v, "coredns"); slices.Contains(missing, image) && slices.Contains(components, "coredns") {
		wg.Go(func() { dns = quickestDNS(ctx, d.store, v, progress) })
	}
	c.Others, err = d.versions(ctx, d.builds(runtime.GOARCH, components...), progress)
	if wg.Wait(); err != nil {
		return Choice{}, err
	}
	if len(c.Others) > 0 {
		c.Source = Debian
	}
	if dns != "" {
		c.Others["coredns"] = dns
	}
	if len(c.Others) > 0 {
		names := lists.Map(slices.Sorted(maps.Keys(c.Others)), func(name string) string { return name + " " + c.Others[name] })
		c.Why += "\n" + strings.Join(names, ", ") + ": chosen to save compiling; other clusters get quorate's default versions"
	}
	return c, ctx.Err()
}

// quickestDNS returns conda-forge's version of CoreDNS, which is then in the store, or else one that compiles quickly.
func quickestDNS(ctx context.Context, store *Store, v Versions, progress func(Event)) string {
	if have, err := store.programs("coredns", condaDNS, runtime.GOARCH, []string{"coredns"}); err == nil && have != nil {
		return condaDNS
	}
	if conda := findConda(store); conda.has("coredns", runtime.GOARCH) {
		if _, _, err := conda.fetch(ctx, "coredns", "=="+condaDNS, runtime.GOARCH, progress); err == nil {
			return condaDNS
		} else if ctx.Err() == nil {
			teller("coredns", progress)("conda", "could not download it from conda-forge; compiling it instead", 0, 0)
		}
	}
	return v.CoreDNS + labDNS
}

// versions returns Debian's version of each usable build, by component. It downloads those that the store lacks.
func (d debian) versions(ctx context.Context, builds []debianBuild, progress func(Event)) (map[string]string, error) {
	absent := lists.Where(builds, func(b debianBuild) bool {
		version, _ := d.stored(b.component, runtime.GOARCH) // an error is returned below
		return version == ""
	})
	if err := d.fetch(ctx, absent, runtime.GOARCH, progress); err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, b := range builds {
		if version, err := d.stored(b.component, runtime.GOARCH); err != nil {
			return nil, err
		} else if version != "" {
			found[b.component] = version
		}
	}
	return found, nil
}

// Lines turns events into lines of text, for components that are fetched side by side: one when a phase begins or ends, and
// one every 20 seconds in between.
func Lines(say func(string)) func(Event) {
	var mu sync.Mutex
	phase, said := map[string]string{}, map[string]time.Time{}
	return func(e Event) {
		mu.Lock()
		defer mu.Unlock()
		repeats := e.What == "download" || e.What == "build"
		if e.What == "cached" || repeats && phase[e.Component] == e.What && time.Since(said[e.Component]) < 20*time.Second {
			return
		}
		phase[e.Component], said[e.Component] = e.What, time.Now()
		text := e.Text
		switch e.What {
		case "download":
			text = "downloading " + text
		case "build":
			text = fmt.Sprintf("compiling, %d of at most %d packages done", e.N, e.M)
		case "image":
			text = "packing " + text
		case "done":
			text = "ready after " + e.Elapsed.Round(time.Second).String()
		}
		say(e.Component + ": " + text)
	}
}
