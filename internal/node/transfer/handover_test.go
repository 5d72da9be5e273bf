package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

// machine is a host that runs commands locally, in its own directory.
type machine struct {
	*hosttest.Fake
	dir    string
	filter *strings.Replacer // applied to the commands' input
	mu     sync.Mutex
	sent   []string  // names of what was uploaded
	dies   chan bool // if set, uploads start, wait for a second signal, and fail
}

func (m *machine) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	for i := range c.Args {
		c.Args[i] = m.filter.Replace(c.Args[i])
	}
	return host.Local(m.Name()).Run(ctx, c)
}

func (m *machine) Upload(_ context.Context, b host.Blob, at string) (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dies != nil {
		m.dies <- true
		<-m.dies
		return 0, errors.New("it died")
	}
	m.sent = append(m.sent, filepath.Base(at))
	text, err := os.ReadFile(b.Path)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(at), 0o755)
	}
	return b.Size, errors.Join(err, os.WriteFile(at, text, os.FileMode(b.Mode)))
}

// bed has hosts on loopback addresses, and files to deliver to them.
type bed struct {
	depot  *Distributor
	hosts  []*machine
	mu     sync.Mutex
	output []string
	files  []host.Blob
}

func newBed(t *testing.T, hosts, files int) *bed {
	testenv.Binary(t, "systemd-socket-activate")
	testenv.Binary(t, "curl")
	port := strconv.Itoa(testenv.FreeAddress(t).Port)
	b := &bed{depot: &Distributor{Port: port}}
	for i := range hosts {
		b.hosts = append(b.hosts, &machine{Fake: hosttest.New(fmt.Sprint("h", i+1)), dir: t.TempDir(), filter: strings.NewReplacer()})
	}
	for i := range files {
		text := strings.Repeat(fmt.Sprintln("file", i), 1000)
		sum, at := sha256.Sum256([]byte(text)), filepath.Join(t.TempDir(), fmt.Sprint("f", i+1))
		testenv.WriteFile(t, at, text, 0o600)
		b.files = append(b.files, host.Blob{Path: at, SHA256: hex.EncodeToString(sum[:]), Size: int64(len(text)), Mode: 0o755})
	}
	return b
}

func (b *bed) peer(i int) Peer { return Peer{b.hosts[i], fmt.Sprint("127.0.0.", i+1)} }

func (b *bed) bring(ctx context.Context, i int) error {
	var files []File
	for _, f := range b.files {
		files = append(files, File{f, filepath.Join(b.hosts[i].dir, "store", f.SHA256, filepath.Base(f.Path))})
	}
	return b.depot.Deliver(ctx, b.peer(i), files, Notes{Progress: func(int64, int64) {}, Say: func(format string, args ...any) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.output = append(b.output, fmt.Sprintf(format, args...))
	}})
}

// sent returns the number of uploads.
func (b *bed) sent() (n int) {
	for _, h := range b.hosts {
		n += len(h.sent)
	}
	return n
}

// has checks that a host has exact copies of all files, and nothing else.
func (b *bed) has(t *testing.T, i int) {
	t.Helper()
	for _, f := range b.files {
		at := filepath.Join(b.hosts[i].dir, "store", f.SHA256, filepath.Base(f.Path))
		text, err := os.ReadFile(at)
		st, _ := os.Stat(at)
		if sum := sha256.Sum256(text); err != nil || hex.EncodeToString(sum[:]) != f.SHA256 || st.Mode().Perm() != 0o755 {
			t.Errorf("%s: %s: %v", b.hosts[i].Name(), f.Path, err)
		}
		if left, _ := filepath.Glob(at + ".*"); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
}

// listens reports whether anything is listening on the transfer port.
func (b *bed) listens(i int) bool {
	c, err := net.Dial("tcp", net.JoinHostPort(b.peer(i).Address, b.depot.Port))
	if err == nil {
		c.Close()
	}
	return err == nil
}

func TestEachFileIsSentOnce(t *testing.T) {
	b := newBed(t, 4, 6)
	var all sync.WaitGroup
	for i := range b.hosts {
		all.Go(func() {
			if err := b.bring(t.Context(), i); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	for i := range b.hosts {
		b.has(t, i)
		if b.listens(i) {
			t.Errorf("%s still listens", b.hosts[i].Name())
		}
	}
	if b.sent() != len(b.files) || len(b.output) > 0 {
		t.Errorf("%d of %d files sent from here; said %q", b.sent(), len(b.files), b.output)
	}
}

// If a host fails during an upload, the other hosts still get the file.
func TestFailedHostDelaysNoOther(t *testing.T) {
	b := newBed(t, 3, 3)
	b.hosts[0].dies = make(chan bool)
	var all sync.WaitGroup
	for i := range b.hosts {
		all.Go(func() {
			if err := b.bring(t.Context(), i); (err != nil) != (i == 0) {
				t.Error(i, err)
			}
		})
		if i == 0 {
			<-b.hosts[0].dies
		}
	}
	b.hosts[0].dies <- true
	all.Wait()
	b.has(t, 1)
	b.has(t, 2)
	if b.sent() != len(b.files) {
		t.Errorf("%d of %d files sent from here", b.sent(), len(b.files))
	}
}

// Files are uploaded if a firewall is in the way, or a host's copy has changed.
func TestFallsBackToUpload(t *testing.T) {
	b := newBed(t, 3, 2)
	if err := b.bring(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	for _, f := range b.files {
		testenv.WriteFile(t, b.depot.owners[0].at[f.SHA256], "changed", 0o755)
	}
	if err := b.bring(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	b.has(t, 1)
	if len(b.output) != 1 || !strings.Contains(b.output[0], "h2 could not fetch "+
		"files from h1") || !strings.Contains(b.output[0], "the wrong digest") {
		t.Errorf("of a changed file: %q", b.output)
	}

	// The peer connects to a port where nothing listens, as if a firewall rejected it.
	b.hosts[2].filter = strings.NewReplacer("127.0.0.2:", "127.0.0.9:")
	if err := b.bring(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	b.has(t, 2)
	if len(b.output) != 2 || !strings.HasPrefix(b.output[1], "h3: it cannot reach h2 at 127.0.0.2:"+b.depot.Port) {
		t.Errorf("behind a firewall: %q", b.output)
	}
}

// Nothing is served without the secret, and the listener stops with its session.
func TestSecretIsRequired(t *testing.T) {
	b := newBed(t, 1, 1)
	at := net.JoinHostPort(b.peer(0).Address, b.depot.Port)
	out, in := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		_, err := host.Query(t.Context(), b.hosts[0], host.Script{What: "give", Text: "export SECRET=right\n" + giveScript,
			Args: []string{at, "20", b.files[0].Path}, Stdin: out})
		ended <- err
	}()
	get := func(what string) (string, error) {
		output, err := exec.Command("curl", "-qs", "--noproxy", "*", "--retry", "5", "--retry-connrefused", "--path-as-is",
			"http://"+at+what).Output()
		return string(output), err
	}
	if output, err := get("/right/0"); err != nil || !strings.HasPrefix(output, "file 0") {
		t.Errorf("with the secret: %.20q, %v", output, err)
	}
	for _, what := range []string{"/", "/0", "/wrong/0", "//0", "/right/1", "/right/", "/right/../0", "/*/0", b.files[0].Path} {
		if output, _ := get(what); output != "" {
			t.Errorf("%s: %.20q", what, output)
		}
	}
	in.Close()
	if err := <-ended; err != nil || b.listens(0) {
		t.Errorf("after the session: %v, listens: %v", err, b.listens(0))
	}
}

// A file that only a host has is relayed through this machine if the other host cannot reach it.
func TestRelay(t *testing.T) {
	b := newBed(t, 2, 1)
	f := File{b.files[0], filepath.Join(b.hosts[1].dir, "x")}
	f.Path = ""
	b.depot.Has(b.peer(0), f.SHA256, b.files[0].Path)
	b.depot.isolated = map[string]bool{"h2": true}
	if err := b.depot.Deliver(t.Context(), b.peer(1), []File{f}, Notes{}); err != nil || len(b.hosts[1].sent) != 1 {
		t.Errorf("%v, sent %q", err, b.hosts[1].sent)
	}
	f.SHA256 = "0" + f.SHA256[1:]
	err := relay(t.Context(), b.hosts[0], b.hosts[1], b.files[0].Path, f)
	if err == nil || !strings.Contains(err.Error(), "changed while it was being read") {
		t.Errorf("one of another content: %v", err)
	}
}
