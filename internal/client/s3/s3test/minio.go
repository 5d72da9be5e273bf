package s3test

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/util/testenv"
)

// MinIO is a second, independent server. If it is not on the PATH, micromamba installs it in the user's cache directory.
var MinIO = Server{"MinIO", serveMinIO}

const minioPolicy = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": [%s],
"Resource": ["arn:aws:s3:::backups", "arn:aws:s3:::backups/*"]}]}`

func serveMinIO(t testing.TB, dir string) int {
	port, password := testenv.FreeAddress(t).Port, rand.Text()
	address := fmt.Sprintf("%s:%d", ip, port)
	minio := testenv.CondaForge(t, "minio", "minio-server")
	server := exec.CommandContext(t.Context(), minio, "server", "--certs-dir=.", "--address="+address, "data")
	server.Dir = dir
	server.Env = []string{"HOME=" + dir, "MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD=" + password, "MINIO_UPDATE=off", "MINIO_BROWSER=off"}
	testenv.Start(t, server)

	client := testenv.InstallCondaForge(t, "mc", "minio-client") // an mc on the PATH is more likely Midnight Commander
	mc := func(args ...string) error {
		cmd := exec.CommandContext(t.Context(), client, append([]string{"--quiet"}, args...)...)
		cmd.Env = []string{"HOME=" + dir, "SSL_CERT_FILE=" + filepath.Join(dir, caFile), "MC_HOST_test=https://admin:" + password + "@" + address}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("mc %q: %w: %s", args, err, out)
		}
		return nil
	}
	testenv.Eventually(t, startTime, "MinIO starts", func() error { return mc("mb", "test/backups") })
	for key, actions := range map[s3.Credentials]string{WriteOnly: `"s3:PutObject"`, ReadOnly: `"s3:GetObject", "s3:ListBucket"`} {
		policy := testenv.WriteFile(t, filepath.Join(dir, key.ID+".json"), fmt.Sprintf(minioPolicy, actions), 0o600)
		testenv.Check(t, mc("admin", "user", "add", "test", key.ID, key.Secret))
		testenv.Check(t, mc("admin", "policy", "create", "test", key.ID, policy))
		testenv.Check(t, mc("admin", "policy", "attach", "test", key.ID, "--user", key.ID))
	}
	return port
}
