package artifact

import (
	"context"
	"slices"
)

// modes returns the modes in which kube-proxy works with these programs.
func (t ProxyTools) modes() []string {
	switch {
	case t.IPVS:
		return []string{"nftables", "iptables", "ipvs"}
	case t.IPTables:
		return []string{"nftables", "iptables"}
	}
	return []string{"nftables"}
}

// exceeds reports whether t has all the programs of other, and more.
func (t ProxyTools) exceeds(other ProxyTools) bool {
	return t != other && t.IPTables && (t.Legacy || !other.Legacy) && (t.IPVS || !other.IPVS)
}

// ProxyModes returns the modes that a set's kube-proxy image supports if it was built locally, and nil for the upstream image.
func (s *Store) ProxyModes(set File) ([]string, error) {
	all, err := s.List()
	for _, l := range all {
		if l.Record.SHA256 == set.SHA256 && l.Source == "modules" {
			return l.Record.modes(), nil
		}
	}
	return nil, err
}

// ExpectedProxyModes is ProxyModes for the set that a source would return. It fetches and builds nothing, and returns nil if only that
// would tell.
func ExpectedProxyModes(ctx context.Context, src Source, v Versions, arch string, n Needed) ([]string, error) {
	if !slices.Contains(n.Images, "kube-proxy") {
		return nil, nil
	}
	local, _ := localProxyTools()
	if _, builds := src.(*Modules); builds {
		return local.modes(), nil
	}
	a, isAuto := src.(*Auto)
	tar, refs, err := setOf(v, n.Set, n.Images)
	if err != nil || !isAuto || a.pinned {
		return nil, err
	}
	have, err := a.store.images(tar, arch, refs)
	if have == nil || a.bundleImproves(have[tar], v, arch, refs) {
		return nil, err
	}
	if a.store.outdated(have[tar]) && a.store.canPack(ctx, v, arch, n.Images) {
		return local.modes(), nil
	}
	return a.store.ProxyModes(have[tar])
}

// bundleImproves reports whether the bundle has a newer copy of a locally built set, with more of kube-proxy's programs.
func (a *Auto) bundleImproves(set File, v Versions, arch string, refs []string) bool {
	if proxy, _ := ImageRef(v, "kube-proxy"); a.pinned || a.beside == "" || !slices.Contains(refs, proxy) {
		return false
	}
	return slices.ContainsFunc(bundleIndex(a.bundle(v, arch)), func(bundled Entry) bool {
		if !bundled.hasImages(set.Name, arch, refs) {
			return false
		}
		older, _ := a.store.newest([]string{set.Name}, func(e Entry) bool {
			old, r := e.Files[set.Name], bundled.Files[set.Name]
			return old.SHA256 == set.SHA256 && e.Source == "modules" && r.Made.After(old.Made) &&
				(bundled.Source != "modules" || r.exceeds(old.ProxyTools))
		})
		return older != nil
	})
}

// canPack reports whether the store has the binaries of the named images.
func (s *Store) canPack(ctx context.Context, v Versions, arch string, names []string) bool {
	imgs, err := imagesOf(names)
	return err == nil && !slices.ContainsFunc(imgs, func(img image) bool {
		_, err := s.fetch(ctx, v, arch, img.programs, nil)
		return err != nil
	})
}
