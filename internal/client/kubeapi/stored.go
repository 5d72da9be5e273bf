package kubeapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// KeptKey is the key in etcd of what Kept returns, below the API server's prefix.
const KeptKey = "/configmaps/kube-system/quorate-cluster"

// DecodeStored parses an object in the API server's storage format: protobuf in an envelope, or JSON.
func DecodeStored(value []byte, into interface{ Unmarshal([]byte) error }) error {
	if bytes.HasPrefix(value, []byte("k8s:enc:")) {
		return errors.New("it is encrypted")
	}
	wrapped, protobuf := bytes.CutPrefix(value, []byte("k8s\x00"))
	if !protobuf {
		return json.Unmarshal(value, into)
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(wrapped); err != nil {
		return err
	}
	return into.Unmarshal(envelope.Raw)
}

// DecodeKept is Kept for the value of KeptKey.
func DecodeKept(value []byte) (file []byte, left []Departed, err error) {
	var m corev1.ConfigMap
	if err := DecodeStored(value, &m); err != nil {
		return nil, nil, err
	}
	return keptIn(m.Data)
}

// KubeadmKey is the key in etcd of what KubeadmConfiguration returns, below the API server's prefix.
const KubeadmKey = "/configmaps/kube-system/kubeadm-config"

// DecodeKubeadm is KubeadmConfiguration for the value of KubeadmKey. It returns nil if the value cannot be read.
func DecodeKubeadm(value []byte) []byte {
	var m corev1.ConfigMap
	if DecodeStored(value, &m) != nil || m.Data[kubeadmKey] == "" {
		return nil
	}
	return []byte(m.Data[kubeadmKey])
}

// DecodeNode reads a Node in etcd. The result is empty if the value cannot be read.
func DecodeNode(value []byte) NodeStatus {
	var n corev1.Node
	if DecodeStored(value, &n) != nil {
		return NodeStatus{}
	}
	return StatusOf(n)
}

// RenewedAt returns when a Lease in etcd was last renewed, or the zero time if the value does not say.
func RenewedAt(value []byte) time.Time {
	var lease coordinationv1.Lease
	if DecodeStored(value, &lease) != nil || lease.Spec.RenewTime == nil {
		return time.Time{}
	}
	return lease.Spec.RenewTime.Time
}
