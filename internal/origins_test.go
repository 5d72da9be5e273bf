package internal_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// asksOrigin matches a line that depends on which tool set up a cluster, a host or a component.
var asksOrigin = regexp.MustCompile(strings.Join([]string{
	`\.Origins\b(\(\))?[.[]|model\.(OwnUnits|OwnPods|FoundPods|FoundUnits|Elsewhere)\b|\.Adopted( [!=]= nil|; )`,
	`model\.For(Cluster|Etcd|Host)\b`, // the selection of an implementation
	// Methods, fields, types and constants that stand for an origin.
	`\.(IsFound|IsAdopted|EtcdUnmanaged|AdoptedKubeadm)\(|\.(Found|EtcdUnit|NoEtcdCAKey)\b|\.Joins\b[^=]*$|Contains\(\S+\.Queried\b`,
	`[!=]= (\w+\.)?(FromKubeadm|FromUnits|FlavourKubeadm|FlavourSystemd|AdoptedProxy)\b|\[component\.AdoptedProxy\]`,
	`\.\(service\.Adopted\w*\)|\.[A-Z]\w*\.Is\(service\.AsFound`,
}, "|"))

// knowsOrigins matches the exempt packages: the one that detects a cluster's origin, and the tests' model of a cluster.
var knowsOrigins = regexp.MustCompile(`^internal/(ops/adopt|reconcile/step/steptest)/`)

// mostAsks limits the number of such lines. It may only be lowered.
const mostAsks = 100

func TestFewAskWhoMadeIt(t *testing.T) {
	var asks []string
	for _, p := range packages(t) {
		for _, name := range p.GoFiles {
			at := p.name() + "/" + name
			if !strings.HasPrefix(at, "internal/") || knowsOrigins.MatchString(at) {
				continue
			}
			text := testenv.ReadFile(t, filepath.Join(p.Dir, name))
			for i, line := range strings.Split(string(text), "\n") {
				if code, _, _ := strings.Cut(line, "// "); asksOrigin.MatchString(code) {
					asks = append(asks, fmt.Sprintf("%s:%d", at, i+1))
				}
			}
		}
	}
	if len(asks) > mostAsks || len(asks) == 0 {
		t.Errorf("%d lines depend on who set something up, and at most %d may; add a method to an interface in origins.go instead:\n%s",
			len(asks), mostAsks, strings.Join(asks, "\n"))
	}
}
