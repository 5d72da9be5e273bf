package cis

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed look.sh
var lookText string

// judged lists the components whose arguments are checked.
var judged = []model.Component{model.APIServer, model.ControllerManager, model.Scheduler, model.Etcd, model.Kubelet, model.KubeProxy}

// file holds the metadata of a file or directory.
type file struct {
	path, owner string // owner is user:group
	mode        uint32
}

// seen is the result of inspecting one host.
type seen struct {
	at        layout.Layout
	files     []file
	args      map[model.Component]map[string]string // the flags of the running components
	configs   map[model.Component]map[string]any
	sums      map[string]string
	providers []string
}

func look(ctx context.Context, h host.Host, at layout.Layout) (*seen, error) {
	vars := map[string][]string{"NAMES": lists.Map(judged, at.Unit), "TREES": slices.Concat(keys(at), cni(at)),
		"SUMS":       {at.PKI.CA.Cert, at.PKI.EtcdCA.Cert, at.For(model.Etcd).PKI.EtcdCA.Cert},
		"ENCRYPTION": {at.PKI.Encryption}}
	for _, of := range []paths{schedulerConf, managerConf, kubeletConf, proxyConf, admins, kubeletConfig, etcdData, clientCA} {
		vars["FILES"] = append(vars["FILES"], of(at)...)
	}
	for _, c := range judged {
		vars["FILES"] = append(vars["FILES"], definitions(at, c)...)
	}
	text := service.Redact
	for name, values := range vars {
		text += fmt.Sprintf("%s='%s'\n", name, strings.Join(values, " "))
	}
	answer, err := host.Inspect(ctx, h, host.Script{What: "run the CIS benchmark checks", Text: text + service.Script(at, lookText)})
	if err != nil {
		return nil, err
	}
	s, err := read(answer, at)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", h.Name(), err)
	}
	return s, nil
}

func read(a host.Reply, at layout.Layout) (*seen, error) {
	s := &seen{at: at, args: map[model.Component]map[string]string{}, configs: map[model.Component]map[string]any{},
		sums: map[string]string{}, providers: providers(a)}
	for line := range strings.Lines(a.Text("files")) {
		f := strings.SplitN(strings.TrimSpace(line), " ", 3)
		if len(f) != 3 {
			return nil, fmt.Errorf("cannot read %q", line)
		}
		mode, err := strconv.ParseUint(f[0], 8, 32)
		if err != nil {
			return nil, fmt.Errorf("cannot read %q: %w", line, err)
		}
		s.files = append(s.files, file{path: f[2], owner: f[1], mode: uint32(mode)})
	}
	for line := range strings.Lines(a.Text("sums")) {
		if sum, path, ok := strings.Cut(strings.TrimSpace(line), "  "); ok {
			s.sums[path] = sum
		}
	}
	for _, c := range judged {
		if argv, runs := a.Part("argv " + at.Unit(c)); runs && len(argv) > 0 {
			s.args[c] = arguments(string(argv), a.Text("environment "+at.Unit(c)))
		}
		text, ok := a.Part("config " + at.Unit(c))
		if !ok {
			continue
		}
		var config map[string]any
		if err := yaml.Unmarshal(text, &config); err != nil {
			return nil, fmt.Errorf("the configuration of %s: %w", c, err)
		}
		s.configs[c] = config
	}
	return s, nil
}

// arguments returns the flags of a command line in /proc by name, with "true" for one without a value. etcd also takes flags from
// its environment, which has one variable per line.
func arguments(cmdline, environment string) map[string]string {
	out := map[string]string{}
	for line := range strings.Lines(environment) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		out[strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, "ETCD_")), "_", "-")] = value
	}
	argv := strings.Split(strings.TrimRight(cmdline, "\x00"), "\x00")
	flags, types := edit.ReadArguments(argv[1:]), release.FlagTypes(path.Base(argv[0]), "")
	for _, f := range flags {
		if out[f.Name] = flags.One(f.Name); types[f.Name] == "stringslice" || f.Name == "feature-gates" {
			out[f.Name] = strings.Join(flags.List(f.Name), ",")
		}
	}
	return out
}

// providers returns the providers in the encryption configuration, in order.
func providers(a host.Reply) (names []string) {
	var config struct {
		Resources []struct{ Providers []map[string]*struct{} }
	}
	if text, _ := a.Part("providers"); yaml.Unmarshal(text, &config) != nil {
		return nil
	}
	for _, r := range config.Resources {
		for _, p := range r.Providers {
			for name, settings := range p {
				if settings != nil {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// definitions returns the paths that may define a component: its systemd unit and its static pod manifest.
func definitions(at layout.Layout, c model.Component) []string {
	return []string{at.UnitPath(c), at.Kubelet.Manifests + "/" + at.Unit(c) + ".yaml"}
}

func admins(at layout.Layout) []string {
	return []string{at.PKI.ConfFile("admin"), at.PKI.ConfFile("super-admin")}
}
