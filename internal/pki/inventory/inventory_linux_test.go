package inventory

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

const fakeSystemctl = `cd "$1/units"
systemctl() { [ "$1" = show ] || { ls; return; }; shift 3; for u; do cat "$u" && echo; done; }
`

func (g *generator) take(prelude string) Inventory {
	script := strings.ReplaceAll(Script(g.at), "/etc/cni", g.dir+"/cni")
	reply, err := host.Query(g.t.Context(), hosttest.Local("cp1"), host.Script{Args: []string{g.dir},
		Text: fakeSystemctl + prelude + service.Redact + script + "frame_end\n"})
	testenv.Check(g.t, err)

	output := strings.Join(lists.Map(reply.Names(), reply.Text), "\n")
	if slices.ContainsFunc(g.secrets, func(secret string) bool { return strings.Contains(output, secret) }) {
		g.t.Error("a secret has left the host")
	}
	return Parse(reply, NamesIn(g.at))
}

func TestInventoryMatchesGeneratedLayouts(t *testing.T) {
	keys, strangers := pkitest.Keys(t), testenv.Must(pki.NewShared(pki.Options{}))
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := generate(t, seed, keys, strangers)
			inv := g.take("")

			for _, s := range inv.Services() {
				got, want := lists.Set(s.Paths(func(File) bool { return true })), lists.Set(g.units[s.Name])
				if !slices.Equal(got, want) {
					t.Errorf("%s: missed %q, and added %q", s, lists.Without(want, got), lists.Without(got, want))
				}
			}
			if got := inv.Renewable(); !maps.Equal(got, g.pairs) || inv.Incomplete {
				t.Errorf("incomplete: %t; certificates:\n%v\nwant:\n%v", inv.Incomplete, got, g.pairs)
			}
			if got := fmt.Sprint(inv.Others); got != "[by-ca.service by-etcd.service]" {
				t.Errorf("other services: %s", got)
			}
		})
	}
}

func TestFailedSearchIsNotAnEmptyInventory(t *testing.T) {
	g := generate(t, 0, pkitest.Keys(t), pkitest.Keys(t))
	for _, failing := range []string{"systemctl", "timeout"} {
		if inv := g.take(failing + "() { return 1; }\n"); !inv.LacksComponents() {
			t.Errorf("a failure of %s goes unnoticed", failing)
		}
	}
}

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, hosttest.Scripts(t, func(h host.Host) { _, _ = Read(t.Context(), h, layout.Systemd()) })...)
}
