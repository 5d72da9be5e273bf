package remote

import (
	"context"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// Edited returns the unit's files with their contents in to, and with their existing mode and owner. Unchanged files are omitted unless
// all is set.
func (f Unit) Edited(to edit.Unit, all bool) (out []host.File) {
	for i, file := range to.Files() {
		if all || file.Text != f.Files()[i].Text {
			as := f.Attributes[file.Path]
			as.Content = []byte(file.Text)
			out = append(out, as)
		}
	}
	return out
}

// Unit is an adopted unit, as read from a host.
type Unit struct {
	edit.Unit
	Written    service.Written
	BinaryName string
	Attributes map[string]host.File // mode and owner of its files, by path
}

// ReadUnit reads the unit of a component.
func ReadUnit(ctx context.Context, h host.Runner, unit string, v model.Component) (Unit, error) {
	of, err := backup.ReadUnits(ctx, h, unit)
	if err != nil {
		return Unit{}, err
	}
	return ParseUnit(of, unit, v)
}

// ParseUnit parses the unit of a component from a host's files.
func ParseUnit(of backup.Host, unit string, v model.Component) (f Unit, err error) {
	f = Unit{BinaryName: v.String(), Written: of.Unit(unit), Attributes: map[string]host.File{}}
	if f.Unit, err = f.Written.Unit(f.BinaryName); err != nil {
		return f, host.Errorf(of.Name, "%w", err)
	}
	for _, file := range f.Files() {
		f.Attributes[file.Path] = of.Files[file.Path].At(file.Path)
	}
	return f, nil
}
