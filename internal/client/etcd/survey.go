package etcd

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

//go:embed survey.sh
var surveyScript string

// DiskData describes the etcd data on a host's disk.
type DiskData struct {
	There    bool
	Running  string // unless etcd is stopped: its systemd state, or "static pod"
	Cluster  string // the ID of its cluster
	Revision int64  // of the database, or 0 if unknown; a stopped member may have more in its WAL
	Position        // of its WAL; zero if unknown
	Bytes    int64
	Problem  string // why the database or the WAL cannot be read
	V2       bool   // keys were written through the v2 API
	log      string // the last WAL file
}

// SurveyDisk describes the data on a host, without changing anything. It downloads and parses the last WAL file: at most 64 MiB,
// mostly zeros or text.
func SurveyDisk(ctx context.Context, h host.Host, at layout.Layout) (DiskData, error) {
	wrap := func(err error) error { return host.Errorf(h.Name(), "inspect etcd's data: %w", err) }
	said, err := host.Output(ctx, h, host.Script{What: "survey etcd's data",
		Text: service.Script(at, service.Where(at)+service.RetryWithOpenSSL+surveyScript)})
	if err != nil {
		return DiskData{}, wrap(err)
	}
	d, err := parseSurvey(said)
	if err != nil {
		return DiskData{}, wrap(err)
	}
	if d.log == "" {
		return d, nil
	}
	// Use a copy, because etcd writes to the file.
	answer, err := host.Query(ctx, h, host.Script{What: "read etcd's log", Text: `frame log; cat -- "$1" | gzip -1 || exit; frame_end`,
		Args: []string{d.log}})
	if err != nil {
		return DiskData{}, wrap(err)
	}
	packed, _ := answer.Part("log")
	log, err := gunzip(packed)
	if err != nil {
		return DiskData{}, wrap(err)
	}
	return d.withLog(log), nil
}

// withLog adds the information from the last WAL file.
func (d DiskData) withLog(log []byte) DiskData {
	_, cluster, err := Identity(bytes.NewReader(log))
	if err == nil {
		d.Cluster = HexCluster(cluster)
		d.Position, err = ReadPosition(bytes.NewReader(log))
	}
	if err != nil && d.Problem == "" {
		d.Problem = err.Error()
	}
	return d
}

func gunzip(b []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	out, err := io.ReadAll(io.LimitReader(z, maxWAL+1))
	if err == nil && len(out) > maxWAL {
		return nil, fmt.Errorf("an etcd WAL file cannot be larger than %d MiB", maxWAL>>20)
	}
	return out, err
}

// maxWAL limits the size of a WAL file. etcd starts a new one at 64 MB, and the last record may exceed that.
const maxWAL = 128 << 20

func parseSurvey(out string) (d DiskData, err error) {
	lines := bufio.NewScanner(strings.NewReader(out))
	for lines.Scan() {
		key, value, _ := strings.Cut(lines.Text(), " ")
		switch key {
		case "bytes":
			d.There = true
			d.Bytes, err = strconv.ParseInt(value, 10, 64)
		case "v2":
			d.V2 = true
		case "log":
			d.log = value
		case "status":
			var of struct{ Revision int64 }
			err = json.Unmarshal([]byte(value), &of)
			d.Revision = of.Revision
		case "broken":
			d.Problem = value
		case "running":
			d.Running = value
		case "revision":
			var f float64 // as Prometheus writes numbers; exact up to 2^53
			f, err = strconv.ParseFloat(value, 64)
			d.Revision = int64(f)
		}
		if err != nil {
			return d, fmt.Errorf("cannot read %q: %w", lines.Text(), err)
		}
	}
	return d, lines.Err()
}
