package admin

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// textfile is the path of a metrics file that another process writes. A missing file yields no metrics.
type textfile string

// Gather implements prometheus.Gatherer.
func (t textfile) Gather() ([]*dto.MetricFamily, error) {
	f, err := os.Open(string(t))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	all, err := parser.TextToMetricFamilies(f)
	return slices.Collect(maps.Values(all)), err
}
