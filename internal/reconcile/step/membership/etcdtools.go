package membership

import (
	"cmp"
	"context"
	_ "embed"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/util/lists"
)

// EtcdTools provides a host with the binaries that read the data of a stopped member. of is who set up the host.
func EtcdTools(ctx context.Context, e remote.Env, of model.Origin) error {
	var err error
	switch {
	case e.Goal.Layout.Origins.Cloned(model.Etcd):
		err = linkUnitTools(ctx, e)
	case of.Found(): // it may have them only in an image
		err = LinkEtcdTools(ctx, e)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return checkEtcdutl(ctx, e.Host, e.Goal.Layout)
}

// CanSave returns an error if a host lacks the binaries that save a snapshot.
func CanSave(ctx context.Context, h host.Host, at layout.Layout) error {
	if !at.Origins.Cloned(model.Etcd) { // only an adopted unit may have been installed without etcdctl
		return nil
	}
	return etcd.CanSave(ctx, h, at)
}

//go:embed etcdutl.sh
var etcdutlScript string

// checkEtcdutl refuses an etcdutl with which a recovery would fail after etcd has been stopped.
func checkEtcdutl(ctx context.Context, h host.Host, at layout.Layout) error {
	out, err := host.Output(ctx, h, host.Script{What: "check etcdutl", Text: at.Script(etcdutlScript)})
	if err != nil || out == "" {
		return err
	}
	binary, failure, fails := strings.Cut(out, "\n")
	if fails {
		failure, _, _ = strings.Cut(failure, "\n")
		return host.Errorf(h.Name(), "%s does not run (%s); install it again from etcd's release, then run the same command again",
			binary, strings.TrimRight(failure, ": "))
	}
	return host.Errorf(h.Name(), "%s is older than %s, and cannot keep revisions from going back; replace it with the etcdutl "+
		"of a newer 3.5 release, then run the same command again", binary, release.EtcdBumpRevision)
}

// etcdBinaries returns quorate's own etcd binaries for the step's host, as far as they were fetched.
func etcdBinaries(e remote.Env) []artifact.File {
	return lists.Where(e.Goal.Host(e.ID()).Built.Binaries, func(f artifact.File) bool {
		return slices.Contains(goal.EtcdBinaries, f.Name) && f.SHA256 != ""
	})
}

// LinkEtcdTools installs quorate's own etcd binaries as the host's tools.
func LinkEtcdTools(ctx context.Context, e remote.Env) error {
	return linkTools(ctx, e, etcdBinaries(e))
}

func linkTools(ctx context.Context, e remote.Env, files []artifact.File) error {
	return remote.PlaceAndLink(ctx, e, files, func(name string) string { return path.Join(e.Goal.Layout.Own.Tools, name) })
}

// linkUnitTools uses the tools that are installed with an adopted etcd unit, which may be unable to read data from another version's
// etcdutl.
func linkUnitTools(ctx context.Context, e remote.Env) error {
	if id := e.ID(); e.Have.Hosts[id].Components[model.Etcd].Disk.Is("") {
		return nil // it has not joined yet
	}
	found, err := sibling.BinariesOf(ctx, e, e.Host, model.Etcd)
	if err != nil {
		return err
	}
	var links []string
	for i, p := range found {
		name := path.Base(p.Path)
		if i == 0 {
			name = model.Etcd.String()
		}
		links = append(links, path.Join(e.Goal.Layout.Own.Tools, name), p.Path, "")
	}
	if _, err = remote.Sh(ctx, e, "link etcd's tools", remote.LinkScript, links...); err != nil {
		return err
	}
	return completeUnitTools(ctx, e, lists.Map(found, func(b sibling.Binary) string { return path.Base(b.Path) }))
}

// completeUnitTools provides an etcdutl to a unit that has none that can raise the revision. has names the linked binaries.
func completeUnitTools(ctx context.Context, e remote.Env, has []string) error {
	missing := func(name string) error {
		return host.Errorf(e.Host.Name(), "%s is missing; install it from the release of etcd that runs there, beside its binary, "+
			"then run the same command again", name)
	}
	if !slices.Contains(has, "etcdctl") {
		return missing("etcdctl")
	}
	unusable := missing("etcdutl")
	if slices.Contains(has, "etcdutl") {
		unusable = checkEtcdutl(ctx, e.Host, e.Goal.Layout)
	}
	fetch := e.Goal.Host(e.ID()).Built.FallbackEtcdutl
	if unusable == nil || fetch == nil {
		return unusable
	}
	version, err := remote.Sh(ctx, e, "read etcd's version",
		e.Goal.Layout.Script(`ETCD_UNSUPPORTED_ARCH=arm64 $AT_TOOLS/etcd --version | sed -n 's/^etcd Version: //p'`))
	if err != nil || release.Series(version) == "" {
		return cmp.Or(err, unusable)
	}
	files, err := fetch(version)
	if err != nil {
		return host.Errorf(e.Host.Name(), "etcd %s needs the etcdutl of %s, which you can also install beside its binary: %w", version,
			release.Etcdutl(version), err)
	}
	return linkTools(ctx, e, files)
}
