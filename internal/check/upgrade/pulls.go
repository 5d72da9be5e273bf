package upgrade

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/containerd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// pulls reports which nodes of a cluster with its own image names can fetch the images of a version. It downloads no layers.
func pulls(ctx context.Context, ob *observe.Observation, to string, on func(model.HostID) host.Host) (found finding.List) {
	g := ob.Goal
	versions, err := artifact.Resolve(to, g.File.Spec.VersionOverrides(to))
	if !g.File.Spec.Adopted.OwnImages() || err != nil { // another check reports an unknown version
		return nil
	}
	nodes := lists.Where(g.IDs(), func(id model.HostID) bool {
		h := ob.Have.Hosts[id]
		return h.Roles.Node() && h.Up() && on(id) != nil
	})
	results := make([]string, len(nodes))
	host.Each(nodes, func(i int, id model.HostID) {
		names := []string{"kube-proxy"}
		if g.Hosts[id].Node.ControlPlane {
			names = append(names, "kube-apiserver", "kube-controller-manager", "kube-scheduler")
		}
		for _, name := range names {
			image, err := goal.ImageRef(g.File, versions, name)
			if err == nil {
				err = resolve(ctx, on(id), g.Layout.Containerd.Registries, image)
			}
			if err != nil {
				results[i] = fmt.Sprintf("%s (%v)", image, err)
				return
			}
		}
	})
	var by lists.Groups[string, string]
	for i, id := range nodes {
		by.Add(results[i], string(id))
	}
	for failure, hosts := range by.All() {
		if failure == "" {
			found.Addf(finding.Note, "pulls", "no action is needed", "%s can fetch the images of Kubernetes %s", some(hosts), to)
			continue
		}
		found.Addf(finding.Warning, "pulls", "if the container runtime cannot pull it either, quorate uploads its own copy under that name",
			"%s could not fetch %s without a proxy or credentials", some(hosts), failure)
	}
	return found
}

// hasManifest asks as containerd does: with HEAD, which rate limits do not count, and with GET if that response lacks the digest.
func hasManifest(ctx context.Context, at *remote.Repository, reference string) error {
	_, err := at.Resolve(ctx, reference)
	if err == nil || errors.Is(err, errdef.ErrNotFound) || errors.As(err, new(*url.Error)) || errors.As(err, new(*errcode.ErrorResponse)) {
		return err
	}
	_, body, err := at.FetchReference(ctx, reference)
	if err != nil {
		return err
	}
	return body.Close()
}

// resolve looks up an image from a host: first at containerd's mirrors for its registry, and then at the registry itself.
func resolve(ctx context.Context, from host.Host, hostsDir, image string) (failed error) {
	ref, err := registry.ParseReference(image)
	if err != nil {
		return err
	}
	// No credentials are sent and no content is used. The node may trust CAs that this machine does not.
	transport := &http.Transport{DialContext: from.Dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	upstream := ref.Registry
	if upstream == service.DockerHub {
		upstream = "registry-1.docker.io"
	}
	for _, endpoint := range append(mirrors(ctx, from, hostsDir, ref.Registry), &url.URL{Host: upstream}) {
		prefix := strings.TrimPrefix(strings.TrimPrefix(endpoint.Path, "/v2"), "/")
		at := remote.Repository{Reference: registry.Reference{Registry: endpoint.Host, Repository: path.Join(prefix, ref.Repository)},
			PlainHTTP: endpoint.Scheme == "http", Client: &auth.Client{Client: &http.Client{Transport: transport}}}
		ctx, cancel := limits.With(ctx, limits.Query)
		err := hasManifest(ctx, &at, ref.Reference)
		cancel()
		switch {
		case err == nil:
			return nil
		case failed != nil:
		case errors.Is(err, errdef.ErrNotFound):
			failed = fmt.Errorf("%s does not have it", endpoint.Host)
		case errors.As(err, new(*url.Error)):
			failed = fmt.Errorf("%s is unreachable", endpoint.Host)
		default:
			failed = fmt.Errorf("%s refused the request", endpoint.Host)
		}
	}
	return failed
}

// mirrors returns the endpoints that containerd tries for a registry, from its hosts.toml or the older table in config.toml.
func mirrors(ctx context.Context, from host.Host, hostsDir, name string) (endpoints []*url.URL) {
	read := func(pattern string) (map[string]string, error) { return readMatching(ctx, from, pattern) }
	config, _ := containerd.ReadRegistries(path.Join(path.Dir(hostsDir), "config.toml"), read) // the registry itself is tried anyway
	if len(config.Dirs) == 0 {
		config.Dirs = []string{hostsDir}
	}
	var found []string
	for _, dir := range config.Dirs {
		hosts, _ := from.ReadFile(ctx, path.Join(dir, name, "hosts.toml")) // most nodes have none
		found = append(found, containerd.Endpoints(string(hosts))...)
	}
	for _, endpoint := range append(found, config.Mirrors[name]...) {
		if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
			endpoints = append(endpoints, u)
		}
	}
	return endpoints
}

// readMatching returns the contents of the readable files that match a shell pattern, by path.
func readMatching(ctx context.Context, from host.Host, pattern string) (map[string]string, error) {
	paths, files := []string{pattern}, map[string]string{}
	if strings.Contains(pattern, "*") {
		reply, err := host.Inspect(ctx, from, host.Script{What: "list containerd's imports", Args: paths,
			Text: `IFS=; frame "files"; printf '%s\n' $1; frame_end`})
		if err != nil {
			return nil, err
		}
		paths = strings.Split(strings.TrimSpace(reply.Text("files")), "\n")
	}
	for _, file := range paths {
		if text, err := from.ReadFile(ctx, file); err == nil {
			files[file] = string(text)
		}
	}
	return files, nil
}
