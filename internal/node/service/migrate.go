package service

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
)

// Flagged is a manifest or an adopted unit.
type Flagged[T any] interface {
	Flags() edit.Flags
	Set(name string, values ...string) (T, error)
}

// MigrateFlags removes or renames those of kubeadm's flags that a version of a component is to run without.
func MigrateFlags[T Flagged[T]](of T, program, version string) (_ T, err error) {
	for _, m := range release.Migrations(program, version) {
		had := of.Flags()
		if !slices.ContainsFunc(had.Get(m.Flag), m.Covers) {
			continue
		}
		if m.NewFlag != "" {
			of, err = of.Set(m.NewFlag, had.One(m.Flag))
		} else if m.NewGate != "" {
			of, err = of.Set("feature-gates", strings.Join(append(had.List("feature-gates"), m.NewGate+"="+had.One(m.Flag)), ","))
		}
		if err == nil {
			of, err = of.Set(m.Flag, slices.DeleteFunc(had.Get(m.Flag), m.Covers)...)
		}
		if err != nil {
			return of, fmt.Errorf("remove --%s from %s: %w", m.Flag, program, err)
		}
	}
	return of, nil
}

// SetImage changes the image in a component's manifest, together with the settings from kubeadm that do not suit the new version.
func SetImage(pod edit.Pod, program, image string) (edit.Pod, error) {
	if pod.Image() == image {
		return pod, nil
	}
	pod, err := pod.SetImage(image)
	if err == nil && program == model.Etcd.String() {
		pod, err = migrateLivenessProbe(pod, ImageVersion(image))
	}
	if err != nil {
		return pod, err
	}
	return MigrateFlags(pod, program, ImageVersion(image))
}

// migrateLivenessProbe replaces the probe of kubeadm before 1.25, which restarts a member whenever etcd lacks quorum or space.
func migrateLivenessProbe(pod edit.Pod, version string) (edit.Pod, error) {
	at := []string{"spec", "containers", "0", "livenessProbe", "httpGet", "path"}
	if pod.Scalar(at...) != "/health" || release.Compare(version, release.SoundEtcd) < 0 {
		return pod, nil
	}
	return pod.SetScalar("/health?exclude=NOSPACE&serializable=true", at...)
}
