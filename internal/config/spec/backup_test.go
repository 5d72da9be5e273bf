package spec

import (
	"fmt"
	"strings"
	"testing"
)

const recipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"

func TestBackupKeys(t *testing.T) {
	expectOutcomes(t, "v1.36.3", "keep: {backup: {recipients: ["+recipient+"], %s}}", `
		directory: /mnt/backups
		s3: {url: "https://s3.example.com/b", credentialsFile: k, profile: p, caFile: ca.pem}
		directory: null => no location is set
		directory: backups => not an absolute path
		directory: /b, s3: {url: "https://s3.example.com/b", credentialsFile: k} => one location
		s3: {url: "http://s3.example.com/b", credentialsFile: k, caFile: ca.pem} => without TLS
		s3: {url: "s3://b", credentialsFile: k} => not a bucket URL`)
	expectOutcomes(t, "v1.36.3", "keep: {%s}", `
		backup: {directory: /b, recipients: []} => recipients
		backup: {directory: /b, recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8q]} => not a public key
		history: {}
		history: {hours: 2} => at least 6
		history: {maxMiB: 1} => from 64`)
}

func TestPrivateKeyIsRefusedAndNotRepeated(t *testing.T) {
	const secret = "HUSH7HUSH7HUSH7"
	for _, value := range []string{"[AGE-SECRET-KEY-1%s]", "AGE-SECRET-KEY-1%s", "{AGE-SECRET-KEY-1%s}", "[age-secret-key-1%s]",
		`["-----BEGIN OPENSSH PRIVATE KEY-----\n%s"]`, "[%s]"} {
		text := "  keep: {backup: {directory: /b, recipients: " + fmt.Sprintf(value, secret) + "}}\n  hosts"
		_, _, err := Parse("cluster.yaml", []byte(strings.Replace(good, "  hosts", text, 1)))
		if err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestStoredFileNamesNoLocalDirectory(t *testing.T) {
	c := &Cluster{Spec: Spec{Keep: &Keep{Backup: &Backup{S3: &S3{CredentialsFile: "key", CAFile: "tls/ca.pem"}}}}}
	c = Default(c, "/home/ops")
	if to := Redacted(c).Spec.BackupBucket(); to.CredentialsFile != "key" || to.CAFile != "ca.pem" {
		t.Errorf("stored: %+v", to)
	}
	if to := c.Spec.BackupBucket(); to.CAFile != "/home/ops/tls/ca.pem" || to.Region != "us-east-1" {
		t.Errorf("in use: %+v", to)
	}
}
