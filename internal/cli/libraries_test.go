package cli

import (
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"

	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/util/testenv"
)

// Libraries log to stderr by default, and "request.go:1196] Unexpected error" in the middle of a plan tells the user nothing. Their
// loggers are global, so they log in a child process.
func TestLibrariesAreMute(t *testing.T) {
	const inChild = "QUORATE_TEST_LIBRARIES_LOG"
	if os.Getenv(inChild) != "" {
		runAndLog(t)
		return
	}
	var stderr strings.Builder
	child := exec.Command(testenv.Must(os.Executable()), "-test.run=^"+t.Name()+"$")
	child.Env, child.Stderr = append(os.Environ(), inChild+"=1"), &stderr
	out, err := child.Output()
	if lines := strings.Split(strings.TrimSpace(stderr.String()), "\n"); err != nil || len(lines) != 1 ||
		!strings.Contains(lines[0], "heard before") {
		t.Errorf("%v: %s\nlibraries said:\n%s", err, out, &stderr)
	}
}

func runAndLog(t *testing.T) {
	log.Print("heard before") // proves that the test would see the output
	if code := Main([]string{"version"}, strings.NewReader(""), io.Discard, os.Stderr); code != 0 {
		t.Errorf("exit code %d", code)
	}
	klog.ErrorS(errors.New("x"), "Unexpected error when reading response body")
	klog.Background().Error(errors.New("x"), "by a logger")
	klog.Warning("deprecated")
	klog.Flush()
	grpclog.Error("transport is closing")
	log.Print("http: superfluous")
	slog.Error("by slog")
}
