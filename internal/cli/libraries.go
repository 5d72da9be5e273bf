package cli

import (
	"io"
	"log"
	"log/slog"

	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"
)

// muteLibraries keeps the logs of the Kubernetes, etcd and Go libraries off the terminal. They also return anything that the user needs
// to know as an error.
func muteLibraries() {
	klog.SetSlogLogger(slog.New(slog.DiscardHandler))
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	log.SetOutput(io.Discard) // slog's default logger writes there too
}
