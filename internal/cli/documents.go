package cli

import (
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
)

// The JSON documents of commands whose output type is not defined in another package. docs/json.md describes them all.
type (
	// fileDoc describes a cluster file that was written or validated.
	fileDoc struct {
		Path     string         `json:"path"`
		Cluster  string         `json:"cluster"`
		Hosts    int            `json:"hosts"`
		Warnings []string       `json:"warnings"`
		Issues   []spec.Warning `json:"issues,omitempty"` // the warnings with their positions
	}
	kubeconfigDoc struct {
		Path       string `json:"path,omitempty"`
		KeptAt     string `json:"keptAt,omitempty"`  // the backup of the previous file
		Context    string `json:"context,omitempty"` // the context's name, if it was merged
		Kubeconfig string `json:"kubeconfig,omitempty"`
	}
	tokenDoc struct {
		ID             string    `json:"id"`
		Token          string    `json:"token"`
		Expires        time.Time `json:"expires"`
		Endpoint       string    `json:"endpoint"`
		DiscoveryHash  string    `json:"discoveryHash"`
		Join           string    `json:"joinCommand,omitempty"` // only in the kubeadm flavour
		CertificateKey string    `json:"certificateKey,omitempty"`
		Copy           []copyDoc `json:"copyFirst"`
		Edited         []string  `json:"editedManifests,omitempty"`
	}
	// copyDoc is a file that a control plane node needs before it joins manually.
	copyDoc struct {
		Path string `json:"path"`
		From string `json:"from"` // a host that has it
	}
	tokensDoc struct {
		Tokens []kubeapi.Token `json:"tokens"`
	}
	tokenDeletedDoc struct {
		ID string `json:"id"`
	}
	forgottenDoc struct {
		Host    string `json:"host"`
		Address string `json:"address"`
		Remains string `json:"remains"`
	}
	artifactDoc struct {
		Component string `json:"component,omitempty"`
		Version   string `json:"version,omitempty"`
		Arch      string `json:"arch,omitempty"`
		Source    string `json:"source,omitempty"`
		Name      string `json:"name"`
		Path      string `json:"path"`
		Bytes     int64  `json:"sizeBytes"`
		SHA256    string `json:"sha256"`
		Present   bool   `json:"present"`
	}
	artifactsDoc struct {
		Files []artifactDoc `json:"files"`
	}
	bundleDoc struct {
		Path  string `json:"path"`
		Files int    `json:"files"`
	}
	checksumsDoc struct {
		Checksums []checksumDoc `json:"checksums"`
	}
	checksumDoc struct {
		Of     string `json:"of"` // a key of spec.artifacts.checksums
		SHA256 string `json:"sha256"`
	}
	verificationDoc struct {
		Checked int         `json:"checkedFiles"`
		Damaged []damageDoc `json:"damaged"`
	}
	damageDoc struct {
		Path string `json:"path"`
		Why  string `json:"why"`
	}
	labHostDoc struct {
		Lab      string `json:"lab"`
		Host     string `json:"host"`
		Address  string `json:"address"`
		Role     string `json:"role"`
		Machine  bool   `json:"machine"` // QEMU, not a container
		Running  bool   `json:"running"`
		Cut      bool   `json:"cut"`
		CutPorts []int  `json:"cutPorts"`
	}
	labsDoc struct {
		Hosts  []labHostDoc `json:"hosts"`
		Broken []string     `json:"broken"` // labs that only `lab clean` can remove
	}
	cleanedDoc struct {
		Removed []string `json:"removed"`
	}
	labDoc struct {
		Name string `json:"name"`
		File string `json:"file"`
	}
)

func artifactOf(f artifact.File) artifactDoc {
	return artifactDoc{Name: f.Name, Path: f.Path, Bytes: f.Size, SHA256: f.SHA256, Present: true}
}

// reportsDone adds --output to a command that prints nothing. Its JSON document only signals success.
func reportsDone(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	return withForm(cmd, func(f form, args []string) error {
		if err := run(cmd, args); err != nil || !f.json() {
			return err
		}
		return emit(cmd, "done", struct{}{})
	})
}
