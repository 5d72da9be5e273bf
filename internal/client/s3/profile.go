package s3

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/plain"
)

// Settings are what a user gives on the command line. What is empty comes from the AWS_* variables and files, as for the AWS CLI.
type Settings struct {
	URL                                      string // as in Config, or s3://BUCKET/PREFIX
	Profile, Region, CredentialsFile, CAFile string
}

// Config completes the settings from the environment.
func (s Settings) Config() (cfg Config, err error) {
	name := cmp.Or(s.Profile, os.Getenv("AWS_PROFILE"), "default")
	profile, err := s.readProfile(name)
	if err != nil {
		return cfg, err
	}
	cfg.URL, cfg.Region = s.URL, cmp.Or(s.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), profile["region"], "us-east-1")
	if path, ok := strings.CutPrefix(s.URL, "s3://"); ok {
		endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), profile["endpoint_url"],
			"https://s3."+cfg.Region+".amazonaws.com")
		cfg.URL = strings.TrimRight(endpoint, "/") + "/" + path
	}
	if file := cmp.Or(s.CAFile, os.Getenv("AWS_CA_BUNDLE"), profile["ca_bundle"]); file != "" {
		if cfg.CA, err = localfile.Read(file, 4<<20); err != nil {
			return cfg, err
		}
	}
	key := Credentials{ID: os.Getenv("AWS_ACCESS_KEY_ID"), Secret: os.Getenv("AWS_SECRET_ACCESS_KEY"), Token: os.Getenv("AWS_SESSION_TOKEN")}
	if key.ID == "" || s.Profile != "" || s.CredentialsFile != "" {
		key = Credentials{ID: profile["aws_access_key_id"], Secret: profile["aws_secret_access_key"], Token: profile["aws_session_token"]}
	}
	switch {
	case key.ID != "" && key.Secret != "":
		cfg.Credentials = key.Static()
	case profile["credential_process"] != "":
		cfg.Credentials = (&process{command: profile["credential_process"]}).credentials
	default:
		return cfg, fmt.Errorf("there are no S3 credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or in the profile %q; "+
			"for a role or single sign-on, first run: eval \"$(aws configure export-credentials --format env)\"", name)
	}
	return cfg, nil
}

// readProfile merges a profile's keys from the configuration file and the credentials file.
func (s Settings) readProfile(name string) (map[string]string, error) {
	home, _ := os.UserHomeDir() // without one, the files are not found
	profile := map[string]string{}
	for i, file := range []string{cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(home, ".aws", "config")),
		cmp.Or(s.CredentialsFile, os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(home, ".aws", "credentials"))} {
		text, err := localfile.Read(file, 4<<20)
		_, irregular := errors.AsType[localfile.IrregularError](err) // such as /dev/null
		if err != nil && (file == s.CredentialsFile || !irregular && !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
		keys := ParseProfile(localfile.Text(text), name)
		if i == 1 && keys["aws_access_key_id"] != "" {
			delete(profile, "aws_session_token") // it belongs to another key
		}
		maps.Copy(profile, keys)
	}
	return profile, nil
}

// ParseProfile returns the keys of one profile in an AWS credentials or configuration file, with their names in lower case.
// Lines before the first section belong to the profile "default".
func ParseProfile(text []byte, name string) map[string]string {
	keys, section := map[string]string{}, "default"
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if header, ok := strings.CutPrefix(line, "["); ok {
			header, _, _ = strings.Cut(header, "]")
			section = strings.Trim(strings.TrimPrefix(strings.TrimSpace(header), "profile "), " \"")
		} else if key, value, ok := strings.Cut(strings.TrimPrefix(line, "export "), "="); ok && section == name {
			if key, value = strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(value); key != "credential_process" {
				value = strings.Trim(value, `"'`)
			}
			keys[key] = value
		}
	}
	return keys
}

// process gets credentials from a profile's credential_process, and again shortly before they expire.
type process struct {
	command string
	mu      sync.Mutex
	last    Credentials
}

func (p *process) credentials(ctx context.Context) (Credentials, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.ID != "" && (p.last.Expires.IsZero() || time.Until(p.last.Expires) > time.Minute) {
		return p.last, nil
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "sh", "-c", p.command)
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	out, err := cmd.Output()
	if err != nil {
		return Credentials{}, fmt.Errorf("credential_process failed: %w %s", err, plain.Line(strings.TrimSpace(stderr.String())))
	}
	var got struct {
		AccessKeyID, SecretAccessKey, SessionToken string
		Expiration                                 time.Time
	}
	if json.Unmarshal(out, &got) != nil || got.AccessKeyID == "" || got.SecretAccessKey == "" {
		return Credentials{}, errors.New("credential_process did not print JSON with an AccessKeyId and a SecretAccessKey")
	}
	p.last = Credentials{got.AccessKeyID, got.SecretAccessKey, got.SessionToken, got.Expiration}
	return p.last, nil
}
