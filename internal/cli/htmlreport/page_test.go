package htmlreport

import (
	"errors"
	"html"
	"os/exec"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/testenv"
)

// typed is markup that someone has put into a name or a message.
const typed = `<b id="typed">"x" & </title></style><script>y</script>`

// shown returns what a browser renders for pages: their text, and each bar's position and width in percent of its track.
func shown(t *testing.T, pages ...[]byte) []string {
	browser := testenv.Binary(t, "chromium")
	all := `<body onload="document.body.textContent = [...document.querySelectorAll('iframe')].map(f => f.contentDocument).map(d =>
	d.body.innerText + ' elements: ' + d.querySelectorAll('#typed, script').length + [...d.querySelectorAll('.track i')].map(i =>
	' ' + i.className + ' ' + [i.offsetLeft, i.offsetWidth].map(x => Math.round(100 * x / i.parentNode.offsetWidth)))).join('~~')">`
	for _, p := range pages {
		all += `<iframe width="1100" srcdoc="` + html.EscapeString(string(p)) + `"></iframe>`
	}
	dir := t.TempDir()
	testenv.WriteFile(t, dir+"/all.html", `<meta charset="utf-8">`+all, 0o600)
	out, err := exec.CommandContext(t.Context(), browser, "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server",
		"--host-resolver-rules=MAP * ~NOTFOUND", "--user-data-dir="+dir, "--dump-dom", "file://"+dir+"/all.html").Output()
	texts := strings.Split(strings.Join(strings.Fields(html.UnescapeString(string(out))), " "), "~~")
	if err != nil || len(texts) != len(pages)+1 {
		t.Fatalf("%v: %s", err, out)
	}
	return texts[1:]
}

// restart is a step that takes one etcd member down for a while.
type restart struct{ drill.Fault }

func (r restart) About() plan.About      { return plan.About{Host: r.Host, Title: typed} }
func (restart) Need(model.Cluster) error { return nil }
func (restart) Effect(*model.Cluster)    {}

func TestPagesInABrowser(t *testing.T) {
	const s = seconds.Seconds(time.Second)
	lanes := []traffic.Lane{{Name: typed, Waits: [][2]seconds.Seconds{{1 * s, 3 * s}}, Failed: []seconds.Seconds{5 * s}}}
	report := func(measured seconds.Seconds) *drill.Report {
		return &drill.Report{Cluster: typed, Drills: []drill.Drill{{Name: typed, Verdict: drill.Failed, Held: 4 * s, Took: 10 * s, Lanes: lanes,
			Figures: []drill.Figure{{Measure: drill.Reads, Predicted: 3 * s, Budget: s, Measured: &measured}}}}}
	}
	drills, errDrills := Drills(*report(2 * s), report(s/2))

	step := restart{drill.Fault{Host: "cp2", Of: model.Etcd}}
	about := step.About()
	run, errRun := Run([]engine.Event{{At: time.Unix(0, 0), Text: typed}, {At: time.Unix(2, 0), Kind: engine.StepRun, Step: &about},
		{At: time.Unix(10, 0), Kind: engine.StepDone, Step: &about}, {At: time.Unix(0, 0), Kind: engine.Probed, Took: 10 * s, Lanes: lanes}},
		typed, "done")

	c := model.New(typed)
	for _, id := range []model.HostID{"cp1", "cp2", "cp3"} {
		h := model.Host{Roles: model.ControlPlane | model.EtcdHost, Reached: model.Is(true), Ready: model.Is(true),
			Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true)}, EtcdVia: model.Is(model.Route{Backends: model.SetOf(id)})}
		h.Components[model.Etcd].Running, h.Components[model.APIServer].Running = model.Is("x"), model.Is("x")
		c.Put(id, h)
	}
	planned, errPlan := Plan(plan.Plan{Have: c, Stages: []plan.Stage{{Steps: []plan.Step{step}, After: c}}})
	if err := errors.Join(errDrills, errRun, errPlan); err != nil {
		t.Fatal(err)
	}
	texts := shown(t, drills, run, planned)
	for i, wants := range [][]string{
		{"reads stall 3.0 s 2.0 s 0.5 s 1.0 s", "step 0,40", "wait 10,20", "failed 50,0"},
		{"After 10 s: done", "step 20,80", "wait 10,20"},
		{"cp3 etcd kube-apiserver", "if cp1 is lost", "outage safe outage"},
	} {
		for _, want := range append(wants, typed, "elements: 0") {
			if !strings.Contains(texts[i], want) {
				t.Errorf("no %q in: %s", want, texts[i])
			}
		}
	}
}
