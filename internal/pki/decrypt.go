package pki

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"slices"
	"strings"

	"golang.org/x/crypto/nacl/secretbox"
	"sigs.k8s.io/yaml"
)

// Decrypts reports whether an API server with an encryption configuration, including its retired keys, can read a value that is
// stored in etcd under a key. Values that are not encrypted, or that only a KMS can decrypt, count as readable.
func Decrypts(config, key, value []byte) bool {
	part := bytes.SplitN(value, []byte(":"), 6) // k8s:enc:PROVIDER:v1:NAME:DATA
	if !bytes.HasPrefix(value, []byte("k8s:enc:")) || len(part) < 6 || string(part[2]) == "kms" {
		return true
	}
	return slices.ContainsFunc(encryptionKeysIn(config), func(k encryptionKey) bool {
		secret, err := base64.StdEncoding.DecodeString(strings.TrimSpace(k.Secret))
		return err == nil && k.Name == string(part[4]) && opens(string(part[2]), secret, key, part[5])
	})
}

func encryptionKeysIn(config []byte) (keys []encryptionKey) {
	var c encryptionConfiguration
	if yaml.Unmarshal(config, &c) != nil {
		return nil
	}
	for _, r := range c.Resources {
		for _, p := range r.Providers {
			if _, of := p.local(); of != nil {
				keys = append(keys, of.Keys...)
			}
		}
	}
	for _, m := range retiredLine.FindAllSubmatch(config, -1) {
		keys = append(keys, encryptionKey{string(m[1]), string(m[2])})
	}
	return keys
}

// opens decrypts data as a provider does. Each puts its nonce or initialization vector first.
func opens(provider string, secret, key, data []byte) bool {
	if provider == "secretbox" {
		if len(secret) != 32 || len(data) < 24 {
			return false
		}
		_, ok := secretbox.Open(nil, data[24:], (*[24]byte)(data), (*[32]byte)(secret))
		return ok
	}
	block, err := aes.NewCipher(secret)
	if err != nil || len(data) < 2*aes.BlockSize {
		return false
	}
	if provider == "aesgcm" {
		gcm, err := cipher.NewGCM(block)
		if err == nil {
			_, err = gcm.Open(nil, data[:gcm.NonceSize()], data[gcm.NonceSize():], key)
		}
		return err == nil
	}
	// CBC is not authenticated, so the evidence is the start of an object in protobuf or JSON.
	start := make([]byte, aes.BlockSize)
	cipher.NewCBCDecrypter(block, data[:aes.BlockSize]).CryptBlocks(start, data[aes.BlockSize:2*aes.BlockSize])
	return bytes.HasPrefix(start, []byte("k8s\x00")) || bytes.HasPrefix(start, []byte(`{"apiVersion"`)) ||
		bytes.HasPrefix(start, []byte(`{"kind"`))
}
