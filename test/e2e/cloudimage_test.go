//go:build lab

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/util/apt"
	"quorate.dev/quorate/internal/util/testenv"
)

// givenImage is the absolute path of a distribution's cloud image.
var givenImage = os.Getenv("QUORATE_E2E_CLOUD_IMAGE")

var fromGivenImage = hosts(3, 0, "--vm", "3", "--cloud-image", givenImage).on(upgradeTo).
	needing(requirement{"a file in QUORATE_E2E_CLOUD_IMAGE, which also needs KVM", givenImage != "", "vm-image"})

// testAcceptanceImage runs the acceptance test on three virtual machines of another distribution.
func testAcceptanceImage(t *testing.T, c *cluster) {
	c.passesAcceptance(t, "", "create", "--yes", "--from", upgradeFrom)
	c.cleaned(t, c.of("")...)
}

// testOwnCloudImage boots a Debian image in the way that testAcceptanceImage boots others, and creates a cluster on it.
func testOwnCloudImage(t *testing.T, _ *cluster) {
	dir := t.TempDir()
	image := filepath.Join(dir, "debian, cloud.qcow2")
	testenv.WriteFile(t, image, "<html>Not Found</html>", 0o644)
	run(t, dir, "lab", "up", labPrefix+"page", "--vm", "1", "--cloud-image", image).want(t, 1).says(t, "not a disk image")

	sh(t, "../foreign", `bash cloud-image.sh "$0" "$1"`, image, apt.Mirror("/etc/apt", "bookworm"))
	before := sh(t, dir, `sha256sum "$0"`, image)

	machine := hosts(1, 0, "--vm", "1", "--cloud-image", image)
	machine.configure(t)
	c := newCluster(t, "image", 1, 0, "--vm", "1", "--cloud-image", image)
	c.on(t, "cp1", `set -ex; cloud-init status --wait; [ "$(hostname)" = cp1 ]; [ "$(df --output=size -BG / | tr -dc 0-9)" -ge 19 ]`)
	if user := c.load(t).Spec.Hosts[0].SSH.User; user != "lab" {
		t.Errorf("the cluster file logs in as %q, want the user that cloud-init created", user)
	}

	c.converge(t)
	c.reboot(t, "cp1")
	eventually(t, "the cluster is healthy after a reboot", func() error {
		_, err := shell(c.dir, `"$0" status -f "$1"`, program, c.File)
		return err
	})

	if after := sh(t, dir, `sha256sum "$0"`, image); after != before {
		t.Error("the image has changed")
	}
}
