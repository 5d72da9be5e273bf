package cli

import (
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"strings"
	"testing"

	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"
)

// Libraries log to stderr by default, and "request.go:1196] Unexpected error" in the middle of a plan tells the user nothing.
func TestLibrariesAreMute(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	was, wasLog := os.Stderr, log.Writer()
	os.Stderr = w
	t.Cleanup(func() { os.Stderr = was; log.SetOutput(wasLog) })
	log.SetOutput(w)
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(w, w, w))
	klog.ClearLogger()
	klog.Error("heard before") // proves that the test would see the output
	if code := Main([]string{"version"}, strings.NewReader(""), io.Discard, w); code != 0 {
		t.Errorf("exit code %d", code)
	}
	klog.ErrorS(errors.New("x"), "Unexpected error when reading response body")
	klog.Background().Error(errors.New("x"), "by a logger")
	klog.Warning("deprecated")
	klog.Flush()
	grpclog.Error("transport is closing")
	log.Print("http: superfluous")
	slog.Error("by slog")
	w.Close()
	said, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	if lines := strings.Split(strings.TrimSpace(string(said)), "\n"); len(lines) != 1 || !strings.Contains(lines[0], "heard before") {
		t.Errorf("libraries said:\n%s", said)
	}
}
