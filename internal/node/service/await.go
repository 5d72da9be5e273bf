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

// Await waits on a host until services that were started there seem to serve, or
// for a time. It costs a busy host a tenth of what looks at it cost. Whether they
// do is for who looks then to say: an error is one of the connection.
func Await(ctx context.Context, h host.Host, at layout.Layout, started []Watch, most time.Duration) error {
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
	text := fmt.Sprintf("%sSECONDS_MOST=%d YOUNG=%s NAMES='%s'\nURLS=\"%s\"\n%s", Where(at), int(most.Seconds()), young,
		strings.Join(names, " "), strings.Join(urls, " "), awaitText)
	_, err := sh(ctx, h, at.Script(text))
	return err
}
