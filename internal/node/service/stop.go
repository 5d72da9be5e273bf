package service

import (
	_ "embed"

	"quorate.dev/quorate/internal/config/layout"
)

//go:embed stop.sh
var stopText string

// Script returns a script in which text may use the layout's variables, the functions `service_state` and `stop_services` from
// stop.sh, and those of Runtime.
func Script(at layout.Layout, text string) string {
	return at.Script(Runtime + stopText + text)
}
