package component_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The real binaries know every rendered flag, and none is deprecated.
func TestFlagsAgainstRealBinaries(t *testing.T) {
	versions := artifacttest.Versions(t)
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"} {
		t.Run(name, func(t *testing.T) {
			help := testenv.Run(t, exec.Command(artifacttest.Binary(t, versions, name), "--help"))
			in := componenttest.Prod("cp1")
			in.Spec.Kubernetes.Version = versions.Kubernetes
			if name == "kube-controller-manager" {
				in.Spec.Network.CNI = "none" // the larger set of flags
			}
			if name == "kube-apiserver" {
				in.Spec.Security = "restricted"
			}
			s, err := renderers[name](in)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range regexp.MustCompile(`  --([a-z-]+)=`).FindAllStringSubmatch(s.Unit, -1) {
				line := regexp.MustCompile(`(?m)^ +(-\S, )?--` + f[1] + `\s.*$`).FindString(string(help))
				if line == "" {
					t.Errorf("%s does not know --%s", name, f[1])
				}
				if strings.Contains(line, "DEPRECATED") {
					t.Errorf("--%s is deprecated: %s", f[1], line)
				}
			}
		})
	}
}

// The unit files and configurations pass the validation that runs on hosts.
func TestVerifyCommands(t *testing.T) {
	testenv.Root(t)
	for name, render := range renderers {
		s := mustRender(t, render, componenttest.Prod("cp1"))
		dir := t.TempDir()
		for _, f := range s.Rendered() {
			// The binaries are not installed on this machine.
			text := strings.ReplaceAll(string(f.Content), lay.Bin+"/", "/bin/true ")
			testenv.CreateFile(t, dir+f.Path, text, 0o644)
		}
		for _, v := range s.Verify {
			var args []string
			for _, a := range v[1:] {
				args = append(args, strings.ReplaceAll(a, "{}", dir))
			}
			binary, fromStore := strings.CutPrefix(v[0], lay.Bin+"/")
			var cmd *exec.Cmd
			complaints := &strings.Builder{}
			if fromStore { // containerd prints the configuration that it has read
				cmd = exec.Command(artifacttest.Binary(t, artifacttest.Versions(t), binary), args...)
			} else {
				cmd = exec.Command(testenv.Binary(t, v[0]), args...)
				cmd.Stdout = complaints
			}
			cmd.Stderr = complaints
			if err := cmd.Run(); err != nil || migrated.ReplaceAllString(complaints.String(), "") != "" {
				t.Errorf("%s: %s: %v\n%s", name, strings.Join(v, " "), err, complaints)
			}
		}
	}
}

// migrated is how containerd 2.3 acknowledges version 3 of its configuration, the one that every containerd 2 reads.
var migrated = regexp.MustCompile(`(?m)^.* msg="Configuration migrated from version 3,.*\n`)
