package service

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
)

//go:embed await.sh
var awaitText string

// Await waits on the host until newly started services appear to be serving, for at most the given time. That costs a busy host a tenth
// as much as repeated observations. It does not report whether they came up, so the caller must observe that; an error means that the
// connection failed.
func Await(ctx context.Context, h host.Host, at layout.Layout, started []Watch, timeout time.Duration) error {
	var names, urls []string
	young := ""
	for _, w := range started {
		if w.Silent {
			names, young = append(names, w.Name), "yes"
		} else if len(w.Requests) > 0 {
			urls = append(urls, w.Requests[0].URL)
		}
	}
	if len(urls)+len(names) == 0 {
		return nil
	}
	text := fmt.Sprintf("%sWAIT_SECONDS=%d YOUNG=%s NAMES='%s'\nURLS=\"%s\"\n%s", Where(at), int(timeout.Seconds()), young,
		strings.Join(names, " "), strings.Join(urls, " "), awaitText)
	_, err := sh(ctx, h, "wait for services to start", at.Script(text))
	return err
}
