package cli

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/check/cis"
	"quorate.dev/quorate/internal/check/doctor"
	"quorate.dev/quorate/internal/check/preflight"
	"quorate.dev/quorate/internal/check/refs"
	"quorate.dev/quorate/internal/check/support"
	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/defrag"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/acceptance"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/leave"
	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/ops/undo"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/goldentest"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/version"
)

// fill gives each field of v a non-zero value, so that the golden files contain every field.
func fill(v reflect.Value) {
	if v.Type() == reflect.TypeFor[time.Time]() {
		v.Set(reflect.ValueOf(time.Date(2026, 11, 21, 5, 16, 44, 0, time.UTC)))
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() || f.Anonymous {
				fill(v.Field(i))
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.String:
		v.SetString("text")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1500000000)
	case reflect.Uint32, reflect.Uint64, reflect.Uint8:
		v.SetUint(1)
	case reflect.Float64:
		v.SetFloat(1.5)
	}
}

func filled[T any]() T {
	var v T
	fill(reflect.ValueOf(&v).Elem())
	return v
}

// samples returns one document of each kind.
func samples() map[string]any {
	about := plan.About{Kind: "start-etcd", Host: "cp1", Title: "start etcd", Why: "not installed", Irreversible: true, Seconds: 3}
	p := plan.Plan{
		Stages:   []plan.Stage{{Risk: plan.Exposed, Reasons: []string{"EXPOSED: losing cp2 stops etcd"}, Steps: []plan.Step{paperStep{about}}}},
		Blocked:  []plan.Refused{{Step: about, Err: plan.UnreachedError{Host: "cp1"}}},
		Deferred: []plan.Refused{{Step: about, Err: plan.UnreachedError{Host: "cp1"}}}}
	return map[string]any{
		"plan": p, "event": filled[engine.Event](), "journal": filled[entry](), "status": filled[status.Status](),
		"etcd": filled[status.Etcd](), "alarms": alarmsDoc(filled[[]etcdadmin.Alarm]()),
		"etcdHistory": filled[hostedHistory](),
		"snapshot":    filled[etcd.Snapshot](), "snapshots": map[string]any{"hosts": filled[[]etcdadmin.Listed]()},
		"defrag": map[string]any{"members": filled[[]defrag.Result]()}, "probe": map[string]any{"report": filled[traffic.Report]()},
		"error": filled[failure](), "version": filled[version.Info](), "file": filled[fileDoc](), "kubeconfig": filled[kubeconfigDoc](),
		"token": filled[tokenDoc](), "tokens": filled[tokensDoc](), "tokenDeleted": filled[tokenDeletedDoc](),
		"forgotten": filled[forgottenDoc](), "leave": filled[leave.Plan](),
		"keep": filled[agent.Report](), "doctor": filled[doctor.Report](), "support": filled[support.Bundle](),
		"drills": filled[drill.Report](), "rehearsal": filled[rehearse.Result](), "acceptance": filled[acceptance.Report](),
		"undoPlan": filled[undo.Plan](), "undoResult": filled[undo.Plan](), "objectHistory": filled[undo.History](),
		"backupKey": filled[backupKeyDoc](), "backups": filled[backup.Listing](), "backup": filled[backup.Fetched](),
		"backupVerification": filled[backup.Verification](), "backupMade": filled[agent.Backup](),
		"adopt": filled[adoptDoc](),
		"cis":   filled[cis.Report](),
		"hosts": filled[preflight.Report](), "lb": filled[lint.Report](), "refs": filled[refs.Report](),
		"upgrade":      filled[upgrade.Report](),
		"artifacts":    filled[artifactsDoc](),
		"bundle":       filled[bundleDoc](),
		"checksums":    filled[checksumsDoc](),
		"verification": filled[verificationDoc](),
		"labs":         filled[labsDoc](), "lab": filled[labDoc](), "cleaned": filled[cleanedDoc](), "done": struct{}{},
	}
}

// Other software parses these documents, so a removed or renamed field must show up here.
func TestGoldenJSON(t *testing.T) {
	docs := testenv.ReadFile(t, filepath.Join("..", "..", "docs", "json.md"))
	for kind, v := range samples() {
		head := kind
		if kind == "event" || kind == "journal" {
			head = "" // an event has its own kind
		}
		doc, err := document(head, v)
		var got bytes.Buffer
		if err == nil {
			err = json.Indent(&got, doc, "", "  ")
		}
		if err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		got.WriteByte('\n')
		goldentest.Check(t, filepath.Join("testdata", "json", kind+".json"), got.String())
		var fields map[string]any
		if err := json.Unmarshal(doc, &fields); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		for name := range fields {
			if !strings.Contains(string(docs), "`"+name+"`") {
				t.Errorf("docs/json.md does not name %s, a field of %s", name, kind)
			}
		}
		if !strings.Contains(string(docs), "`"+kind+"`") {
			t.Errorf("docs/json.md does not name the document %s", kind)
		}
	}
}

// Every command accepts --output, except those with a foreign output format, and the hidden ones for hosts.
func TestEveryCommandHasJSON(t *testing.T) {
	raw := map[string]bool{"quorate schema": true, "quorate lab ssh": true, "quorate lab exec": true, "quorate keep rules": true,
		"quorate keep dashboard": true, "quorate keep record": true, "quorate keep upload-keys": true, "quorate keep back-up": true}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Name() == "completion" || c.Name() == "help" || c.IsAdditionalHelpTopicCommand() {
			return
		}
		if !c.HasSubCommands() && c.Flags().Lookup("output") == nil && !raw[c.CommandPath()] {
			t.Errorf("%s has no --output", c.CommandPath())
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(Command())
}

func TestErrorsAsJSON(t *testing.T) {
	var out, errOut bytes.Buffer
	if code := Main([]string{"validate", "-f", "not-there.yaml", "-o", "json"}, nil, &out, &errOut); code != exitUsage {
		t.Errorf("exit code %d", code)
	}
	var doc struct {
		SchemaVersion, ExitCode int
		Kind, Error             string
	}
	if err := json.Unmarshal(out.Bytes(), &doc); err != nil || doc.Kind != "error" || doc.ExitCode != exitUsage || doc.SchemaVersion != 1 ||
		!strings.Contains(doc.Error, "not-there.yaml") {
		t.Errorf("%s %v", out.String(), err)
	}
	if !strings.Contains(errOut.String(), "quorate init") {
		t.Errorf("stderr: %s", errOut.String())
	}
}

func TestColour(t *testing.T) {
	text := "Stage 1\n  cp1  start etcd (not installed)\n  EXPOSED: x\n1 stage, 1 step, risk: exposed\n"
	painted := colour(text)
	testenv.Contains(t, painted, strong+"Stage 1"+endOf, careful+"EXPOSED"+endOf, careful+"risk: exposed"+endOf)
	plain := painted
	for _, c := range []string{good, careful, bad, strong, endOf} {
		plain = strings.ReplaceAll(plain, c, "")
	}
	if plain != text {
		t.Errorf("colours change the text: %q", plain)
	}
	if coloured(&bytes.Buffer{}) {
		t.Error("a buffer is no terminal")
	}
}

func TestKeptLines(t *testing.T) {
	const at = "/var/lib/quorate/kept/20261121T051644Z"
	got := strings.Join(keptLines(keptOf("w1", at+"/a", "cp1", at+"/etc/b", "cp1", at+"/etc/x/c")), "\n")
	if want := "cp1: backed up 2 replaced files under " + at + "/etc\nw1: backed up the old p to " + at + "/a"; got != want {
		t.Errorf("%s", got)
	}
}

// keptOf builds a list of backups from pairs of a host and a backup path.
func keptOf(pairs ...string) (out []remote.Kept) {
	for i := 0; i < len(pairs); i += 2 {
		out = append(out, remote.Kept{Host: model.HostID(pairs[i]), Path: "p", At: pairs[i+1]})
	}
	return out
}

// paperStep is a stub step that only has a description.
type paperStep struct{ about plan.About }

func (p paperStep) About() plan.About        { return p.about }
func (p paperStep) Need(model.Cluster) error { return nil }
func (p paperStep) Effect(*model.Cluster)    {}
func (p paperStep) Interim(*model.Cluster)   {}
