package s3test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// SeaweedFS is the server that tests use by default.
var SeaweedFS = Server{"SeaweedFS", serveSeaweedFS}

// Weed returns the path of SeaweedFS. If it is not on the PATH, micromamba installs it in the user's cache directory.
func Weed(t testing.TB) string {
	t.Helper()
	return testenv.CondaForge(t, "weed", "seaweedfs")
}

// Command returns the command line of a SeaweedFS server that stores its data in dir and listens only on ip.
func Command(t testing.TB, dir, ip string) []string {
	t.Helper()
	return []string{Weed(t), "-logdir=" + dir, "server", "-dir=" + dir, "-ip=" + ip, "-ip.bind=" + ip, "-master.telemetry=false",
		"-volume.max=64", "-master.volumeSizeLimitMB=256", "-s3", "-s3.ip.bind=" + ip, "-s3.port.iceberg=0"}
}

const seaweedUsers = `{"identities": [
{"name": "hosts", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Write:backups"]},
{"name": "operator", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Read:backups", "List:backups"]}]}`

func serveSeaweedFS(t testing.TB, dir string) int {
	testenv.WriteFile(t, filepath.Join(dir, "users.json"),
		fmt.Sprintf(seaweedUsers, WriteOnly.ID, WriteOnly.Secret, ReadOnly.ID, ReadOnly.Secret), 0o600)
	args := append(Command(t, ".", ip), "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock", "-s3.config=users.json",
		"-s3.cert.file="+certFile, "-s3.key.file="+keyFile)
	ports := map[string]int{}
	for _, service := range []string{"master", "volume", "filer", "s3"} {
		for _, flag := range []string{service + ".port", service + ".port.grpc"} {
			ports[flag] = testenv.FreeAddress(t).Port
			args = append(args, fmt.Sprintf("-%s=%d", flag, ports[flag]))
		}
	}
	t.Cleanup(func() {
		for flag, port := range ports { // no flag moves these sockets
			_ = os.Remove(filepath.Join(os.TempDir(), fmt.Sprintf("seaweedfs-%s-%d.sock", strings.Replace(flag, ".port.", "-", 1), port)))
		}
	})
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	testenv.Start(t, cmd)
	testenv.Eventually(t, startTime, "SeaweedFS starts", func() error {
		r, err := http.Post(fmt.Sprintf("http://%s:%d/buckets/backups/", ip, ports["filer.port"]), "", nil)
		if err != nil {
			return err
		}
		return r.Body.Close()
	})
	return ports["s3.port"]
}
