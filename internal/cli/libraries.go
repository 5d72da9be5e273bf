package cli

import (
	"io"
	"log"
	"log/slog"

	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"
)

// The logs of the Kubernetes, etcd and Go libraries stay off the terminal. They also return anything that the user needs to know as an
// error. These two loggers may be set only before any goroutine uses them.
func init() {
	klog.SetSlogLogger(slog.New(slog.DiscardHandler))
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
}

// muteStandardLog also mutes slog's default logger. It is not part of init, because the release tool imports this package and logs.
func muteStandardLog() { log.SetOutput(io.Discard) }
