package component

import (
	_ "embed"
	"strings"
)

// These scripts are part of unit files. A change to their code changes the unit's digest, and so restarts or reloads the service on every
// existing cluster. Their comments and indentation do not reach the unit.
var (
	//go:embed unit_apistart.sh
	apiStartText string
	//go:embed unit_apistop.sh
	apiStopText string
	//go:embed unit_lbreload.sh
	lbReloadText string
	//go:embed unit_routes.sh
	routesWatchText string
)

// unitScript joins the lines of a script with spaces, so each command must end in a semicolon or an operator. It drops comment lines, and
// applies the replacements, which are pairs of old and new text.
func unitScript(text string, replacements ...string) string {
	var code []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			code = append(code, line)
		}
	}
	return strings.NewReplacer(replacements...).Replace(strings.Join(code, " "))
}
