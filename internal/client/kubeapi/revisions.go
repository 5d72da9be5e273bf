package kubeapi

import (
	"context"
	"errors"
	"io/fs"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/revision"
)

// historyKey is written together with the applied file, so a release that does not know it removes it with the next file.
const historyKey = "revisions.json"

// StoredFile is like Kept, and also returns the file's history.
func (c *Client) StoredFile(ctx context.Context) (s revision.Stored, left []Departed, err error) {
	var m corev1.ConfigMap
	if err := c.get(ctx, clusterPath, &m); errors.Is(err, fs.ErrNotExist) {
		return s, nil, nil
	} else if err != nil {
		return s, nil, err
	}
	for _, f := range m.ManagedFields {
		if f.Manager == fieldManager && f.Time != nil {
			s.Written = f.Time.Time
		}
	}
	s.History = m.Data[historyKey]
	s.File, left, err = keptIn(m.Data)
	return s, left, c.failed("read the list of removed hosts", err)
}

// PutCluster stores the applied file, which must not contain secrets, and records where it came from and what it changes.
func (c *Client) PutCluster(ctx context.Context, file []byte, from revision.Source) error {
	old, _, err := c.StoredFile(ctx)
	if err != nil {
		return err
	}
	return c.putConfigMap(ctx, clusterPath, map[string]string{clusterKey: string(file), historyKey: old.Record(file, from)})
}
