package kubeapi

import (
	"context"
	"errors"
	"io/fs"
	"path"
)

// Addition is an object that quorate has created, or an annotation that it has set.
type Addition struct {
	Name       string // for people
	Path       string
	annotation string
}

// Records returns the annotations and ConfigMaps in which quorate keeps its state.
func (c *Client) Records(ctx context.Context) (all []Addition, err error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if n.Settings != "" {
			all = append(all, Addition{"annotation " + settingsKey + " of Node " + n.Name, NodePath(n.Name), settingsKey})
		}
	}
	for _, at := range []string{verdictsPath, addonsPath, clusterPath} {
		if _, err := c.configMap(ctx, at); err == nil {
			all = append(all, Addition{Name: "ConfigMap kube-system/" + path.Base(at), Path: at})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return all, nil
}

// RemoveAddition removes the object or annotation.
func (c *Client) RemoveAddition(ctx context.Context, a Addition) error {
	if a.annotation == "" {
		return c.remove(ctx, a.Path)
	}
	return c.MergePatch(ctx, a.Path, map[string]any{"metadata": map[string]any{"annotations": map[string]any{a.annotation: nil}}})
}
