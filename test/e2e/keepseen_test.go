//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// beside runs a server on this machine until the test ends.
func beside(t *testing.T, argv ...string) {
	t.Helper()
	testenv.Start(t, exec.CommandContext(t.Context(), argv[0], argv[1:]...))
}

// bridge returns this machine's address in the lab.
func (c *cluster) bridge(t *testing.T) string { return strings.TrimSuffix(c.address(t, "cp1"), "1") }

// sendsSnapshots checks uploads to S3. It needs weed, from conda-forge's seaweedfs package.
func (c *cluster) sendsSnapshots(t *testing.T) {
	dir, ip := t.TempDir(), c.bridge(t)
	users := testenv.WriteFile(t, dir+"/s3.json",
		`{"identities":[{"name":"keep","credentials":[{"accessKey":"id","secretKey":"right/+"}],"actions":["Write:backups"]}]}`, 0o600)
	beside(t, append(s3test.Command(t, dir, ip), "-s3.config="+users)...)
	bucket := "http://" + ip + ":8888/buckets/backups/"
	eventually(t, "there is a bucket", func() error {
		_, err := output(t.Context(), "curl", "-fsS", "--noproxy", "*", "-X", "POST", bucket)
		return err
	})
	for _, try := range [][2]string{{"wrong", "403 Forbidden"}, {"right/+", "uploaded a snapshot"}} {
		key := testenv.WriteFile(t, c.dir+"/s3.key", "aws_access_key_id=id\naws_secret_access_key="+try[0], 0o600)
		c.edit(t, func(f *spec.Cluster) {
			f.Spec.Keep.Snapshots.S3 = &spec.S3{URL: "http://" + ip + ":8333/backups/prod", CredentialsFile: key}
		})
		c.apply(t).want(t, 0)
		eventually(t, try[1], func() error {
			c.rounds(t, c.controlPlanes()...)
			all, reporting := c.kept(t).Keep, 0
			for _, k := range all {
				if strings.Contains(fmt.Sprint(k), try[1]) {
					reporting++
				}
			}
			if reporting != 2 {
				return fmt.Errorf("%d hosts report it, want the 2 with a snapshot: %v", reporting, all)
			}
			return nil
		})
	}
	c.on(t, "cp1", `[ $(stat -c %a /etc/quorate/keep-s3) = 600 ]`)
	c.on(t, "w1", `! grep -r aws_secret /etc/quorate`)
	for _, k := range c.kept(t).Keep {
		if k.Snapshot.Path != "" {
			sh(t, dir, `curl -fsS --noproxy '*' -o back.db "$0"`, bucket+"prod/"+path.Base(k.Snapshot.Path))
			if s, err := etcd.CheckSnapshotFile(dir + "/back.db"); err != nil || s.Problem != "" {
				t.Errorf("what %s has sent: %v %s", k.Host, err, s.Problem)
			}
		}
	}
}

// prometheus starts a Prometheus that scrapes each host's quorate-lb, with the alerting rules but without their delays. The returned
// function runs a query and gives the labels of its results.
func (c *cluster) prometheus(t *testing.T) func(query string) (string, error) {
	dir, at := t.TempDir(), net.JoinHostPort(c.bridge(t), "9090")
	var targets []string
	for _, h := range c.of("") {
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			text, _ := c.try(r.Context(), h, `curl -s http://127.0.0.1:9440/metrics`)
			io.WriteString(w, text+"\n")
		}))
		t.Cleanup(agent.Close)
		targets = append(targets, agent.Listener.Addr().String())
	}
	testenv.WriteFile(t, dir+"/rules.yaml", regexp.MustCompile(`for: \d+m`).ReplaceAllString(run(t, dir, "keep", "rules").out, "for: 0m"),
		0o600)
	config := testenv.WriteFile(t, dir+"/config.yaml", `{global: {scrape_interval: 3s, evaluation_interval: 1s}, rule_files: [rules.yaml],
scrape_configs: [{job_name: hosts, static_configs: [{targets: ["`+strings.Join(targets, `","`)+`"]}]}]}`, 0o600)
	beside(t, "prometheus", "--config.file="+config, "--storage.tsdb.path="+dir+"/data", "--web.listen-address="+at)
	return func(query string) (string, error) {
		out, err := output(t.Context(), "sh", "-c", `curl -fsS --noproxy '*' "$0" | jq -ce '[.data.result[].metric | join(" ")] | sort'`,
			"http://"+at+"/api/v1/query?query="+url.QueryEscape(query))
		return strings.TrimSpace(out), err
	}
}

func (c *cluster) alerts(t *testing.T) {
	c.rounds(t, c.of("")...)
	c.on(t, "w1", `cmp /run/quorate-keep/quorate.prom "$1/quorate.prom"`, textfiles)
	ask := c.prometheus(t)
	gives := func(query, want string, hurried ...string) {
		t.Helper()
		eventually(t, query+" gives "+want, func() error {
			c.rounds(t, hurried...)
			if got, err := ask(query); got != want {
				return fmt.Errorf("%s, %v", got, err)
			}
			return nil
		})
	}
	gives(`count by (host) (quorate_keep_problems)`, `["cp1","cp2","cp3","w1"]`)
	var board struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(run(t, c.dir, "keep", "dashboard").out), &board); err != nil || len(board.Panels) == 0 {
		t.Fatalf("no panels: %v", err)
	}
	for _, p := range board.Panels {
		if got, err := ask(strings.ReplaceAll(p.Targets[0].Expr, "$cluster", c.Name)); err != nil || got == "[]" {
			t.Errorf("%s shows nothing: %v", p.Targets[0].Expr, err)
		}
	}
	const firing = `count by (alertname, name) (ALERTS)`
	gives(firing, `[]`)
	c.power(t, "cp3", false)
	gives(`count by (alertname, name) (ALERTS{alertname!="QuorateNodeNotReady"})`, `["QuorateMemberSilent cp3"]`, "cp1")
	c.on(t, "cp2", `systemctl stop etcd; systemctl start --no-block quorate-keep`)
	gives(`count by (alertname) (ALERTS{alertname="QuorateNoQuorum"})`, `["QuorateNoQuorum"]`, "cp1")
	c.on(t, "cp2", `systemctl start etcd`)
	c.power(t, "cp3", true)
	gives(firing+` or absent(quorate_keep_problems{host="cp3"})`, `[]`, "cp1", "cp2") // its timer started at boot
}
