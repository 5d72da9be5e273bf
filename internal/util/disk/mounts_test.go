package disk

import "testing"

func TestConfigured(t *testing.T) {
	const fstab = `# nas:/old /mnt/nas/old nfs defaults 0 0
UUID=1 / ext4 defaults 0 1
UUID=2 none swap sw 0 0

nas:/export	/mnt/nas/	nfs	defaults	0 0
//server/share /mnt/nas/"my\040share" cifs defaults 0 0
`
	for path, want := range map[string]string{
		"/srv/backups": "/", "/mnt/nas": "/mnt/nas", "/mnt/nas/old/x": "/mnt/nas", "/mnt/nas2": "/",
		`/mnt/nas/"my share"/prod`: `/mnt/nas/"my share"`,
	} {
		if got := Configured(path, []byte(fstab)); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
