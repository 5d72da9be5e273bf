package remote

import (
	"context"
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed exchange.sh
var exchangeScript string

// Exchange replaces files and restarts their readers in a single script. A process that kept the old ones might fail only weeks later.
func Exchange(ctx context.Context, e Env, files []host.File, units []string) error {
	if len(files) == 0 {
		return nil
	}

	paths := lists.Map(files, func(f host.File) string { return f.Path })
	staged := lists.Map(files, func(f host.File) host.File { f.Path += ".quorate"; return f })
	if _, err := e.Host.WriteFiles(ctx, staged); err != nil {
		return err
	}

	args := append([]string{e.Goal.Layout.Own.Kept, strings.Join(units, " ")}, paths...)
	kept, err := ShDetached(ctx, e, "replace credentials", "renew", exchangeScript, args...)
	if err != nil {
		return err
	}
	for _, path := range paths {
		e.Keep(path, kept+path)
	}
	return nil
}
