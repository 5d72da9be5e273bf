package leads

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	leastFreePercent = 15 // the kubelet's default threshold for the file system of images
	fullPercent      = 1
)

var (
	pathInText = regexp.MustCompile(`/[\w./@+-]*[A-Za-z0-9]`)
	flagInText = regexp.MustCompile(`--[a-z][a-z0-9-]*[a-z0-9]`)
	mountPath  = regexp.MustCompile(`mountPath"?: *["']?(/[^\s"',}]*)`)
	portInRule = regexp.MustCompile(`ports? (?:\{ )?([\d, ]+)`)
	// mayBeEmpty matches environment files, and others that need no content.
	mayBeEmpty = regexp.MustCompile(`^/etc/(default/|sysconfig/|fstab$|resolv\.conf$|hosts$|hostname$)|\.env$|[./]log$`)
	// executable matches the names in directories of binaries, except for their documentation.
	executable = regexp.MustCompile(`/(s?bin|quorate/cni)/[a-z0-9-]+$`)
)

func pathsIn(text string) []string { return pathInText.FindAllString(text, -1) }

// findDamage looks for what is wrong in itself, without a comparison.
func (s *search) findDamage() {
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		if !hoststate.ChangesByItself(name) || len(s.UsersOf(name)) > 0 {
			s.checkFile(name, s.Files[name])
		}
	}
	for _, v := range s.complaining() {
		s.followError(v)
	}

	s.checkDisks()
	for _, rule := range s.Firewall {
		if port, ok := s.blockedPort(rule); ok {
			s.add(ruleSubject(rule), weightDamage, "applies to port %s, which the cluster may need", port)
		}
	}
}

// checkDisks gives one lead for each file system. Many hosts work with little free space, so only a full one outweighs a changed file.
func (s *search) checkDisks() {
	for i, d := range s.Disks {
		isRepeated := slices.ContainsFunc(s.Disks[:i], func(other disk.Space) bool { return isSameFileSystem(d, other) })
		switch {
		case isRepeated:
		case d.RequirePercent(fullPercent) != nil:
			s.addLowSpace(d, weightDamage)
		case d.RequireInodes(fullPercent) != nil:
			s.addLowInodes(d, weightDamage)
		case d.RequirePercent(leastFreePercent) != nil:
			s.addLowSpace(d, weightRecent)
		case d.RequireInodes(leastFreePercent/3) != nil:
			s.addLowInodes(d, weightRecent)
		}
	}
}

func (s *search) addLowSpace(d disk.Space, weight int) {
	s.add(d.Path, weight, "is a file system with only %d MiB of %d MiB free", d.FreeBytes>>20, d.SizeBytes>>20)
}

func (s *search) addLowInodes(d disk.Space, weight int) {
	s.add(d.Path, weight, "is a file system with only %d of %d inodes free", d.FreeInodes, d.Inodes)
}

// isSameFileSystem recognizes bind mounts, overlays and subvolumes. They are measured one after another, so their free space may differ.
func isSameFileSystem(a, b disk.Space) bool {
	isClose := func(x, y, total int64) bool { return max(x-y, y-x) <= total/1000 }
	return a.SizeBytes == b.SizeBytes && isClose(a.FreeBytes, b.FreeBytes, a.SizeBytes) && isClose(a.FreeInodes, b.FreeInodes, a.Inodes)
}

func (s *search) checkFile(name string, f hoststate.File) {
	isUsed := len(s.UsersOf(name)) > 0
	mayBeMarker := !isUsed && path.Ext(name) == "" && !executable.MatchString(name)
	isOftenMounted := slices.Contains([]string{"/etc/hosts", "/etc/hostname", "/etc/resolv.conf"}, name)

	switch {
	case f.Missing && f.IsLink:
		s.add(name, weightDamage, "is a broken link")
	case f.Missing && (isUsed || s.mentions(name)):
		s.add(name, weightDamage, "does not exist")
	case f.Missing, !f.Mode.IsRegular():
	case f.Size == 0 && !mayBeEmpty.MatchString(name) && !mayBeMarker:
		s.add(name, weightDamage, "is empty")
	case executable.MatchString(name) && f.Mode&0o111 == 0:
		s.add(name, weightDamage, "is not executable")
	case f.Mode&0o444 == 0:
		s.add(name, weightPeer, "can be read only by root (mode %03o)", f.Mode.Perm())
	case slices.Contains(s.Mounts, name) && !isOftenMounted:
		s.add(name, weightDamage, "has another file mounted over it")
	case !f.IsRedacted() && isMalformed(name, f.Text):
		s.add(name, weightDamage, "is not valid YAML or JSON")
	}
}

func isMalformed(name, text string) bool {
	if !slices.Contains([]string{".yaml", ".yml", ".json", ".conflist", ".kubeconfig"}, path.Ext(name)) {
		return false
	}
	_, err := yaml.YAMLToJSON([]byte(text))
	return err != nil
}

// followError looks up the flags and the paths in a service's main error.
func (s *search) followError(v hoststate.Service) {
	message := v.Errors[0].Text
	for _, flag := range flagInText.FindAllString(message, -1) {
		sets := func(file string) bool { return slices.Contains(flagInText.FindAllString(s.Files[file].Text, -1), flag) }
		for _, file := range lists.Where(v.Settings, sets) {
			s.add(file, weightDamage+bonusMentioned, "sets %s, which the error of %s mentions", flag, v.Name)
		}
	}

	manifest := s.Files[v.Manifest].Text
	if manifest == "" || !strings.Contains(message, "no such file") {
		return
	}
	for _, file := range lists.Where(pathsIn(message), s.Has) {
		isMounted := slices.ContainsFunc(mountPath.FindAllStringSubmatch(manifest, -1), func(m []string) bool {
			return strings.HasPrefix(file+"/", strings.TrimSuffix(m[1], "/")+"/")
		})
		if !isMounted {
			s.add(v.Manifest, weightDamage+2*bonusMentioned, "has no volume for %s, which exists on the host", file)
		}
	}
}

// blockedPort returns a port in a firewall rule that is the API server's default, or on which any of the hosts listens.
func (s *search) blockedPort(rule string) (string, bool) {
	var ports []string
	for _, m := range portInRule.FindAllStringSubmatch(rule, -1) {
		ports = append(ports, strings.FieldsFunc(m[1], func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return lists.Find(ports, func(port string) bool {
		return port == "6443" || slices.ContainsFunc(s.hosts, func(h Host) bool { return slices.Contains(h.Ports, port) })
	})
}

func ruleSubject(rule string) string { return "the firewall rule '" + rule + "'" }
