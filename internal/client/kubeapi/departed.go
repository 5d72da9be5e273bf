package kubeapi

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
)

// departedKey is stored next to the applied file. It lists the removed hosts that are not yet verified as cleaned up.
const departedKey = "departed.json"

// Departed is a host that was removed from the file.
type Departed struct {
	Name    string `json:"name"`
	Address string `json:"address"` // for SSH
	// Roles are its former roles; empty if unknown.
	Roles []string `json:"roles,omitempty"`
	// Found means that it was adopted.
	Found bool `json:"found,omitempty"`
}

// Departed returns the removed hosts that are not yet verified as cleaned up.
func (c *Client) Departed(ctx context.Context) ([]Departed, error) {
	_, left, err := c.Kept(ctx)
	return left, err
}

// Kept returns the state that is stored in the cluster: the applied file, and the removed hosts that are not yet verified as
// cleaned up. Both are empty before the first apply.
func (c *Client) Kept(ctx context.Context) (file []byte, left []Departed, err error) {
	s, left, err := c.StoredFile(ctx)
	return s.File, left, err
}

func keptIn(m map[string]string) (file []byte, left []Departed, err error) {
	if text := m[departedKey]; text != "" {
		if err := json.Unmarshal([]byte(text), &left); err != nil {
			return nil, nil, fmt.Errorf("kube-system/quorate-cluster: %w", err)
		}
	}
	return []byte(m[clusterKey]), left, nil
}

// DropDeparted forgets a removed host, if it is listed. It rewrites the whole list, so it must not be called concurrently.
func (c *Client) DropDeparted(ctx context.Context, name string) error {
	list, err := c.Departed(ctx)
	if err != nil {
		return err
	}
	rest := slices.DeleteFunc(list, func(d Departed) bool { return d.Name == name })
	return c.PutDeparted(ctx, rest)
}

// PutDeparted stores the removed hosts. It has its own field manager, so that the file and the list are written independently.
func (c *Client) PutDeparted(ctx context.Context, of []Departed) error {
	if of == nil {
		of = []Departed{}
	}
	text, err := json.Marshal(of)
	if err != nil {
		return fmt.Errorf("write the list of removed hosts: %w", err)
	}
	return c.applyAs(ctx, clusterPath, fieldManager+"-departed", map[string]string{departedKey: string(text)})
}
