package scratch_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/util/testenv"
)

// An API server takes seconds to start. Its port must not become the source port of a connection in that time.
func TestPortStaysReservedWhileTheAPIServerStarts(t *testing.T) {
	testenv.Slow(t, "starts an API server")
	s, binaries := testenv.Must(scratch.New()), scratchtest.Binaries(t)
	defer s.Close()

	apiServer := &binaries[2]
	delayed := fmt.Sprintf("#!/bin/sh\necho \"$@\" >flags\nuntil [ -e start ]; do /bin/sleep 0.1; done\nexec %q \"$@\"\n", apiServer.Path)
	apiServer.Path = filepath.Join(t.TempDir(), "delayed")
	testenv.Check(t, os.WriteFile(apiServer.Path, []byte(delayed), 0o700))

	served := make(chan error, 1)
	go func() {
		_, err := s.Serve(t.Context(), binaries, "", nil, scratch.Options{})
		served <- err
	}()

	var flags []byte
	for !strings.HasSuffix(string(flags), "\n") {
		select {
		case err := <-served:
			t.Fatalf("the API server was not started: %v", err)
		case <-time.After(20 * time.Millisecond):
			flags, _ = os.ReadFile(filepath.Join(s.Dir, "flags")) // it may not exist yet
		}
	}
	_, rest, _ := strings.Cut(string(flags), "--secure-port=")
	source := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: testenv.Must(strconv.Atoi(strings.Fields(rest)[0]))}

	other := testenv.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer other.Close()
	if c, err := (&net.Dialer{LocalAddr: source}).Dial("tcp", other.Addr().String()); err == nil {
		defer c.Close()
		t.Errorf("a connection was made from %s", source)
	}

	testenv.Check(t, os.WriteFile(filepath.Join(s.Dir, "start"), nil, 0o600))
	testenv.Check(t, <-served)
}
