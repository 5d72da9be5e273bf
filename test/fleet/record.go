package fleet

import (
	"bytes"
	"context"
	"io"

	"quorate.dev/quorate/internal/node/host"
)

// Recorder is a host that keeps the output of the last script that ran on it. It runs one script at a time.
type Recorder struct {
	host.Host
	Last Response
}

// Run runs a script.
func (h *Recorder) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	script, err := io.ReadAll(c.Stdin)
	if err != nil {
		return host.Result{}, err
	}
	c.Stdin = bytes.NewReader(script)
	result, err := h.Host.Run(ctx, c)
	frames, _ := host.FramesOf(script)
	reply := frames.Partial(result.Stdout)
	h.Last = Response{}
	for _, name := range reply.Names() {
		text, _ := reply.Part(name)
		h.Last[name] = string(text)
	}
	return result, err
}
