package pki

import (
	"errors"
	"fmt"

	"sigs.k8s.io/yaml"
)

// encryptionConfiguration is the subset of apiserver.config.k8s.io/v1 EncryptionConfiguration that is needed here. Importing
// k8s.io/apiserver for four fields would be too expensive: https://kubernetes.io/docs/reference/config-api/apiserver-config.v1/
type encryptionConfiguration struct {
	APIVersion string               `json:"apiVersion"`
	Kind       string               `json:"kind"`
	Resources  []encryptedResources `json:"resources"`
}

type encryptedResources struct {
	Resources []string             `json:"resources"`
	Providers []encryptionProvider `json:"providers"`
}

type encryptionProvider struct {
	Secretbox *encryptionKeys `json:"secretbox,omitempty"`
	AESCBC    *encryptionKeys `json:"aescbc,omitempty"`
	AESGCM    *encryptionKeys `json:"aesgcm,omitempty"`
	KMS       map[string]any  `json:"kms,omitempty"`
	Identity  *struct{}       `json:"identity,omitempty"`
}

type encryptionKeys struct {
	Keys []encryptionKey `json:"keys"`
}

type encryptionKey struct {
	Name   string `json:"name"`
	Secret string `json:"secret"`
}

// local returns the name and the keys of a provider whose keys are in the file, or nil.
func (p encryptionProvider) local() (string, *encryptionKeys) {
	switch {
	case p.AESCBC != nil:
		return "aescbc", p.AESCBC
	case p.AESGCM != nil:
		return "aesgcm", p.AESGCM
	}
	return "secretbox", p.Secretbox
}

// newEncryption creates the EncryptionConfiguration of a new cluster.
func newEncryption(provider string) ([]byte, error) {
	c, err := newEncryptionConfiguration(provider, "key1")
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(c)
}

// newEncryptionConfiguration encrypts Secrets with a new key. The identity provider comes last, so that existing plaintext stays readable
// and everything new is encrypted.
func newEncryptionConfiguration(provider, keyName string) (encryptionConfiguration, error) {
	keys := &encryptionKeys{Keys: []encryptionKey{newEncryptionKey(keyName)}}
	first := encryptionProvider{}
	switch provider {
	case "", "secretbox":
		first.Secretbox = keys
	case "aescbc":
		first.AESCBC = keys
	default:
		return encryptionConfiguration{}, fmt.Errorf("unknown encryption provider %q: use secretbox or aescbc (spec.encryption.provider)",
			provider)
	}
	return encryptionConfiguration{
		APIVersion: "apiserver.config.k8s.io/v1",
		Kind:       "EncryptionConfiguration",
		Resources: []encryptedResources{{
			Resources: []string{"secrets"},
			Providers: []encryptionProvider{first, {Identity: &struct{}{}}},
		}},
	}, nil
}

// checkEncryption verifies that a file is an EncryptionConfiguration with an encrypting provider. Its errors do not quote the
// file, which is secret.
func checkEncryption(b []byte) error {
	var c encryptionConfiguration
	if yaml.Unmarshal(b, &c) != nil {
		return errors.New("not a valid EncryptionConfiguration in YAML")
	}
	if c.Kind != "EncryptionConfiguration" && c.Kind != "EncryptionConfig" { // API servers still accept the older name
		return errors.New("its kind is not EncryptionConfiguration")
	}
	for _, r := range c.Resources {
		for _, p := range r.Providers {
			if p.Secretbox != nil || p.AESCBC != nil || p.AESGCM != nil || p.KMS != nil {
				return nil
			}
		}
	}
	return errors.New("none of its providers encrypts anything")
}
