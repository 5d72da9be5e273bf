package replay

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/cli/htmlreport"
	"quorate.dev/quorate/internal/util/testenv"
)

// While one of three etcd members restarts, losing either of the others is an outage. hack/pictures.sh takes a picture of this page.
func TestPlanPage(t *testing.T) {
	page, err := htmlreport.Plan(replay(t, "healthy", "  components: {etcd: {extraArgs: {log-level: debug}}}\n").plan)
	testenv.Check(t, err)
	expect(t, "outages", strings.Count(string(page), ">outage<"), "6")
}
