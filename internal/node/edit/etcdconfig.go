package edit

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

const configFlag = "config-file"

// EtcdConfigFlags returns the flags that are equivalent to a configuration file of etcd, preceded by the one that names it.
func EtcdConfigFlags(f File) (Flags, error) {
	d, err := readDocument(f.Text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Path, err)
	}

	flags := Flags{{Name: configFlag, Value: f.Path}}
	toFlag := strings.NewReplacer("client-transport-security-", "", "peer-transport-security-", "peer-")
	walk(d.root, nil, func(keys []string, _ string) {
		if value := d.scalar(keys...); value != "" {
			flags = append(flags, Flag{Name: toFlag.Replace(strings.Join(keys, "-")), Value: value})
		}
	})
	return flags, nil
}

// LacksConfigFile reports whether the flags name a configuration file that was not among the files of their unit, and so cannot be edited.
func (f Flags) LacksConfigFile() bool { return f.Has(configFlag) && !f[0].editable }

// readConfigFile replaces all flags with the settings in etcd's configuration file, as etcd does.
func (u *Unit) readConfigFile() (err error) {
	i := slices.IndexFunc(u.files, func(f File) bool { return f.Path == u.flags.One(configFlag) })
	if u.prefix == "" || i < u.units {
		return nil
	}

	if u.flags, err = EtcdConfigFlags(u.files[i]); err != nil {
		return err
	}
	u.flags[0].editable = true
	u.config = i
	return nil
}

func (u Unit) editsFor(name string, values []string) ([]edit, error) {
	if u.config == 0 {
		return setFlag(u, u.flags, name, values)
	}
	if slices.Equal(u.flags.Get(name), values) {
		return nil, nil
	}

	old := u.files[u.config]
	text, err := withSetting(old.Text, name, strings.Join(values, ","))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", old.Path, err)
	}
	return []edit{{u.config, 0, len(old.Text), text}}, nil
}

// withSetting sets a top-level string, or removes it if the value is empty. Adding or removing one reformats the document.
func withSetting(text, key, value string) (string, error) {
	d, err := readDocument(text)
	if err != nil {
		return "", err
	}
	if value != "" && d.scalar(key) != "" {
		d, err = d.set([]string{key}, value)
		return d.text, err
	}

	var content []*yaml.Node
	for pair := range slices.Chunk(d.root.Content, 2) {
		if pair[0].Value != key {
			content = append(content, pair...)
		}
	}
	if value != "" {
		content = append(content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value})
	}
	d.root.Content = content
	d, err = d.reformatted()
	return d.text, err
}
