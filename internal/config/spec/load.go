package spec

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/util/localfile"
)

// MaxFile is the maximum size of a cluster file, in bytes. It has room for MaxHosts hosts, and the parse tree of any such file fits in
// memory.
const MaxFile = 4 << 20

// Load reads the file at path, applies the defaults, and validates it along with the files that it refers to. The error is either an
// *Invalid with all issues, or says why the file could not be read.
func Load(path string) (*Cluster, []Warning, error) {
	data, err := ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	return LoadBytes(path, data)
}

// ReadFile returns the contents of the cluster file at path, for LoadBytes.
func ReadFile(path string) ([]byte, error) {
	data, err := localfile.Read(path, MaxFile)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("read cluster file: %w; name yours with -f; or write one with quorate adopt for an existing cluster, "+
			"or with quorate init for a new one", err)
	case errors.As(err, new(localfile.IrregularError)):
		return nil, fmt.Errorf("read cluster file: %w; give its path, or pass the file on stdin with: -f -", err)
	case err != nil:
		return nil, fmt.Errorf("read cluster file: %w", err)
	}
	return data, nil
}

// LoadBytes is like Load for a file that has already been read. Messages refer to it as name, and relative paths in it start in name's
// directory.
func LoadBytes(name string, data []byte) (*Cluster, []Warning, error) {
	return read(newReport(name), data, func(r *report, c *Cluster) { checkFiles(r, c, (*report).note) })
}

// Check is LoadBytes for a command that connects to no host: a key or password that is not on this machine is only a warning.
func Check(name string, data []byte) (*Cluster, []Warning, error) {
	return read(newReport(name), data, warnOfAbsentFiles)
}

// CheckStrictly is Check, and also refuses a value that would be replaced with another.
func CheckStrictly(name string, data []byte) (*Cluster, []Warning, error) {
	return read(strictReport(name), data, warnOfAbsentFiles)
}

// Parse is CheckStrictly without looking for the files that the file refers to.
func Parse(name string, data []byte) (*Cluster, []Warning, error) {
	return read(strictReport(name), data, func(*report, *Cluster) {})
}

func strictReport(name string) *report {
	r := newReport(name)
	r.strict = true
	return r
}

func warnOfAbsentFiles(r *report, c *Cluster) {
	checkFiles(r, c, func(r *report, i Issue) { r.warnings = append(r.warnings, Warning{Absent, r.placed(i)}) })
}

// Place returns the location of a path in a valid cluster file, such as "cluster.yaml:12".
func Place(name string, data []byte, path string) string {
	var at Issue
	_, _, _ = read(newReport(name), data, func(r *report, _ *Cluster) { at = r.placed(Issue{Path: path}) })
	return fmt.Sprintf("%s:%d", name, at.Line)
}

func read(r *report, data []byte, also func(*report, *Cluster)) (*Cluster, []Warning, error) {
	data, ok := r.text(data)
	if !ok {
		return nil, nil, r.err()
	}
	top, wrong := oneDocument(r, data)
	if wrong == nil {
		wrong = tooManyHosts(top)
	}
	if wrong != nil {
		r.misread(*wrong)
		return nil, nil, r.err()
	}
	c := &Cluster{}
	d := &decoder{report: r, root: reflect.TypeFor[Cluster](), forgiving: true}
	d.mark("", top)
	d.value(top, reflect.ValueOf(c).Elem(), "")
	c = Default(c, filepath.Dir(r.file))
	if r.partial = r.isFull(); !r.partial {
		validate(r, c)
		also(r, c)
	}
	if err := r.err(); err != nil {
		return nil, r.warnings, err
	}
	inFileOrder(r.warnings, func(w Warning) Issue { return w.Issue })
	return c, r.warnings, nil
}

// oneDocument returns the root node of a file, which must contain exactly one YAML document.
func oneDocument(r *report, data []byte) (*yaml.Node, *Issue) {
	all, err := documents(data)
	switch i, foreign := ofAnotherTool(data, all); {
	case foreign:
		return nil, &i
	case err != nil:
		return nil, new(syntaxIssue(data, err))
	case len(all) == 0:
		return nil, &Issue{Problem: "the file is empty", Next: "create one with: quorate init"}
	case len(all) == 2:
		return nil, &Issue{Line: all[1].Line, Column: all[1].Column, Problem: "a second document follows", Expected: "one cluster per file"}
	}
	return plain(all[0], data, func(i Issue) {
		if len(r.warnings) < maxLines {
			r.warnings = append(r.warnings, Warning{Misread, r.placed(i)})
		}
	})
}

// checkFiles checks that the files that the cluster file refers to are readable. It passes issues with keys and passwords to away.
func checkFiles(r *report, c *Cluster, away func(*report, Issue)) {
	const password = "a file that contains the password"
	secret := func(path, file, expected string, check func(string) error) {
		if i, bad := unreadable(path, file, expected, check); bad {
			away(r, i)
		}
	}
	sshFiles := func(path string, s SSH) {
		secret(path+".keyFile", s.KeyFile, "a private key", localfile.Check)
		secret(path+".passwordFile", s.PasswordFile, password, localfile.CheckSecret)
		secret(path+".jumpPasswordFile", s.JumpPasswordFile, password, localfile.CheckSecret)
		secret(path+".sudoPasswordFile", s.SudoPasswordFile, password, localfile.CheckSecret)
	}
	sshFiles("spec.ssh", c.Spec.SSH)
	for i, h := range c.Spec.Hosts {
		if h.SSH != nil {
			sshFiles(item("spec.hosts", i)+".ssh", *h.SSH)
		}
	}
	if vip := c.Spec.LoadBalancer.VIP; vip != nil {
		secret("spec.loadBalancer.vip.passwordFile", vip.PasswordFile, password, localfile.CheckSecret)
	}
	secret("spec.pki.caKeyFile", c.Spec.PKI.CAKeyFile, "the cluster's CA key", localfile.CheckSecret)
	if c.Spec.PatchesFolder != "" {
		readPatches(r, c.Spec.PatchesFolder)
	}
	if c.Spec.Network.cniIsFile() {
		if i, bad := unreadable("spec.network.cni", c.Spec.Network.CNI, "the path of a manifest", localfile.Check); bad {
			r.note(i)
		}
	}
}

// unreadable returns an issue and true if a file cannot be used.
func unreadable(path, file, expected string, check func(string) error) (Issue, bool) {
	if file == "" {
		return Issue{}, false
	}
	err := check(file)
	var why *fs.PathError
	switch {
	case err == nil:
		return Issue{}, false
	case errors.As(err, &why):
		return Issue{Path: path, Expected: expected, Problem: fmt.Sprintf("%s cannot be read: %v", shown(file), why.Err)}, true
	case errors.As(err, new(localfile.OpenSecretError)):
		return Issue{Path: path, Problem: err.Error()}, true
	}
	return Issue{Path: path, Expected: expected, Problem: err.Error()}, true
}
