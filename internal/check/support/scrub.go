package support

import (
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
)

const (
	removed = "REMOVED"
	// shortest is the minimum length of a known secret to search for, because values like "1" or "true" occur everywhere.
	shortest = 6
)

// credential matches the ending of a field or flag name that indicates a credential. It covers the fields that Kubernetes tags with
// datapolicy, and the flags that set them.
const credential = `(?:password|passwd|secret|token|(?:access|api|certificate)[_-]?key|key[_-]?(?:data|pem)|url[_-]?header|request[_-]?headers|` +
	`ca[_-]?cert[_-]?hash(?:es)?)`

var (
	credentialName = regexp.MustCompile(`(?i)` + credential + `$`)
	// credentialKey matches a line of YAML or JSON that starts such a field, and captures its indentation and its value.
	credentialKey = regexp.MustCompile(`(?i)^([ \t-]*)["']?[\w.-]*` + credential + `["']?[ \t]*:(\s.*)?\s*$`)
)

// forms lists the patterns that match secrets. The first group of each is kept.
var forms = []*regexp.Regexp{
	regexp.MustCompile(`(?s)()-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`),
	regexp.MustCompile(`()\beyJ[\w-]{8,}\.[\w.-]*`),       // a service account token
	regexp.MustCompile(`\b([a-z0-9]{6}\.)[a-z0-9]{16}\b`), // a bootstrap token
	regexp.MustCompile(`(://)[^/\s]+@`),                   // credentials in a URL
	regexp.MustCompile(`(?i)\b((?:bearer|basic) )[\w.~+/=-]{8,}`),
	regexp.MustCompile(`(?i)(` + credential + `\\*["']?[ \t]*[=:][ \t]*).+`),
	regexp.MustCompile(`(?i)(--[\w-]*` + credential + `\s+)[^\s-].*`), // a flag whose value is the next argument
}

var encoded = regexp.MustCompile(`[A-Za-z0-9+/]{40,}=*`)

// scrub removes the known secrets from a text, along with anything that looks like a secret.
func scrub(text string, known []string) string {
	text = joinValues(text)
	for _, form := range forms {
		text = form.ReplaceAllString(text, "${1}"+removed)
	}
	for _, secret := range known {
		if len(secret) >= shortest {
			text = strings.ReplaceAll(text, secret, removed)
		}
	}
	return encoded.ReplaceAllStringFunc(text, func(s string) string {
		capitals := slices.DeleteFunc([]byte(s), func(c byte) bool { return c < 'A' || c > 'Z' })
		if len(capitals) < 4 { // a path or a digest
			return s
		}
		return removed
	})
}

// joinValues joins each multi-line value of a credential field into one line, so that the patterns in forms match all of it.
func joinValues(text string) string {
	var b strings.Builder
	indent, inList := -1, false // of the field whose value is being read; YAML need not indent a list
	for line := range strings.Lines(text) {
		rest := strings.TrimLeft(line, " \t")
		depth := len(line) - len(rest)
		if indent >= 0 && (depth > indent || strings.TrimSpace(rest) == "" || inList && depth == indent && strings.HasPrefix(rest, "- ")) {
			b.WriteString(" " + strings.TrimSpace(rest))
			continue
		}
		if indent >= 0 {
			b.WriteString("\n")
		}
		indent = -1
		if m := credentialKey.FindStringSubmatch(line); m != nil {
			indent, inList, line = len(m[1]), strings.TrimSpace(m[2]) == "", strings.TrimRight(line, "\r\n")
		}
		b.WriteString(line)
	}
	if indent >= 0 && strings.HasSuffix(text, "\n") {
		b.WriteString("\n")
	}
	return b.String()
}

// credentialsIn returns the strings in a decoded YAML value that are at or below a key that names a credential.
func credentialsIn(value any, below bool) (out []string) {
	switch value := value.(type) {
	case map[string]any:
		for key, one := range value {
			out = append(out, credentialsIn(one, below || credentialName.MatchString(key))...)
		}
	case []any:
		for _, one := range value {
			out = append(out, credentialsIn(one, below)...)
		}
	case string:
		if below {
			out = append(out, value)
			for header := range strings.SplitSeq(value, ",") { // as in --manifest-url-header=name:value,name:value
				_, secret, _ := strings.Cut(header, ":")
				out = append(out, strings.TrimSpace(secret))
			}
		}
	}
	return out
}

// withoutSecrets returns the cluster file with credentials and environment values redacted, and the secrets that no pattern would
// recognize.
func withoutSecrets(g *goal.Goal) (file *spec.Cluster, known []string) {
	file, known = spec.Redacted(g.File), []string{g.Artifacts.VRRPPassword}
	for _, bucket := range []goal.BucketFiles{g.Artifacts.SnapshotBucket, g.Artifacts.BackupBucket} {
		key, _ := s3.ParseCredentials(bucket.Credentials) // empty if there are none
		known = append(known, key.Secret)
	}
	file.Spec.Components = map[string]spec.Component{}
	for name, c := range g.File.Spec.Components {
		c.ExtraEnvs = slices.Clone(c.ExtraEnvs)
		for i, env := range c.ExtraEnvs {
			known, c.ExtraEnvs[i].Value = append(known, env.Value), removed
		}
		file.Spec.Components[name] = c
	}
	var tree any
	if text, err := spec.Marshal(file); err == nil && yaml.Unmarshal(text, &tree) == nil { // Pack reports an error
		known = append(known, credentialsIn(tree, false)...)
	}
	return file, known
}

// Scrub removes anything that looks like a secret from a text.
func Scrub(text string) string { return scrub(text, nil) }
