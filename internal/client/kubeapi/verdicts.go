package kubeapi

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"
)

const verdictsPath = "/api/v1/namespaces/kube-system/configmaps/quorate-drills"

// Verdict is a drill's latest result.
type Verdict struct {
	Drill   string    `json:"drill"`
	Verdict string    `json:"verdict"`
	At      time.Time `json:"at"`
}

// Verdicts returns the latest result of each drill that was run on the cluster from any machine, by name.
func (c *Client) Verdicts(ctx context.Context) (all []Verdict, err error) {
	m, err := c.configMap(ctx, verdictsPath)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	_ = json.Unmarshal([]byte(m["verdicts"]), &all) // start over if it was edited into invalid JSON
	return all, err
}

// PutVerdict replaces a drill's previous result.
func (c *Client) PutVerdict(ctx context.Context, v Verdict) error {
	all, err := c.Verdicts(ctx)
	if err != nil {
		return err
	}
	all = append(slices.DeleteFunc(all, func(o Verdict) bool { return o.Drill == v.Drill }), v)
	slices.SortFunc(all, func(a, b Verdict) int { return strings.Compare(a.Drill, b.Drill) })
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return c.putConfigMap(ctx, verdictsPath, map[string]string{"verdicts": string(text)})
}
