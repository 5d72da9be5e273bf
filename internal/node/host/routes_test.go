package host

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"quorate.dev/quorate/internal/util/testenv"
)

// twoRoutes returns the routes to a node at 127.0.0.1: directly to one port, and through a proxy to a working server.
func twoRoutes(t *testing.T, directPort int, s *sshd) []Config {
	home(t, fmt.Sprintf("Host w1\nHostName localhost\nProxyJump way\n"+
		"Host way\nHostName 127.0.0.1\nUserKnownHostsFile %s\n"+
		"Host w1 way\nPort %d\nAddressFamily inet\n"+
		"Host *\nIdentityFile %s\n", s.known, s.port, s.key))
	c := Config{Name: "w1", Address: "127.0.0.1", CacheDir: t.TempDir(), Cluster: "prod", test: s.config(t).test}
	c.Confirm = func(string, string) (bool, error) { return true, nil }

	routes := routesTo(t.Context(), c)
	routes[0].Port = directPort
	return routes
}

func logsIn(t *testing.T, routes []Config) {
	t.Helper()
	n, err := loginByAny(t.Context(), routes)
	if err != nil {
		t.Fatal(err)
	}
	n.close()
}

func TestAddressThatHasWorkedIsTriedAgain(t *testing.T) {
	s := startSSHD(t)
	routes := twoRoutes(t, testenv.FreeAddress(t).Port, s)
	recorded := knownhosts.Line([]string{routes[0].addr()}, publicOf(t, s.dir+"/hostkey"))
	routes[0].own.known = []string{s.write(t, "recorded", recorded+"\n")}
	cache := routeCacheOf(routes[0], routes[1])
	cache.write(byAddress)

	logsIn(t, routes)

	if got := cache.read(); got != byAddress {
		t.Errorf("later runs go only %s", got)
	}
}

// The proxy may lead to another site with the same names and addresses.
func TestNewHostIsReachedDirectlyIfThatWorks(t *testing.T) {
	s := startSSHD(t)
	routes := twoRoutes(t, s.port, s)
	routes[0].own.known = []string{t.TempDir() + "/known_hosts"}

	logsIn(t, routes)

	if got := routeCacheOf(routes[0], routes[1]).read(); got != byAddress {
		t.Errorf("it has logged in %s", got)
	}
}

// With Kerberos, for example, only ssh has credentials.
func TestDeadHostIsUnreachableWithoutAKey(t *testing.T) {
	s := startSSHD(t)
	routes := twoRoutes(t, testenv.FreeAddress(t).Port, s)
	testenv.Check(t, os.Remove(s.key))
	routeCacheOf(routes[0], routes[1]).write(byAddress)

	if _, err := loginByAny(t.Context(), routes); !errors.Is(err, ErrUnreachable) {
		t.Errorf("got %v", err)
	}
}

// behindAlias returns the routes to a node whose address does not respond. An alias with its own known hosts leads to s.
func behindAlias(t *testing.T, s *sshd, usualKnownHosts string) []Config {
	known := s.write(t, "prod", "* "+string(ssh.MarshalAuthorizedKey(publicOf(t, s.dir+"/hostkey"))))
	dir := home(t, fmt.Sprintf("Host prod-w1 way\nHostName 127.0.0.1\nPort %d\nIdentityFile %s\nUserKnownHostsFile %s\n"+
		"Host prod-w1\nProxyJump way\n", s.port, s.key, known))
	testenv.WriteFile(t, dir+"/.ssh/known_hosts", usualKnownHosts+"\n", 0o600)
	sshWorks(t, "prod-w1")

	c := Config{Name: "w1", Address: "127.0.0.1", CacheDir: t.TempDir(), Cluster: "prod", test: s.config(t).test}
	routes := routesTo(t.Context(), c)
	routes[0].Port = testenv.FreeAddress(t).Port
	return routes
}

func TestAliasWithItsOwnKnownHosts(t *testing.T) {
	s := startSSHD(t)
	entry := func(key ssh.PublicKey) string { return knownhosts.Line([]string{"127.0.0.1"}, key) }
	same := entry(publicOf(t, s.dir+"/hostkey"))
	other := entry(testenv.Must(ssh.NewSignerFromKey(newKey(t))).PublicKey())
	authority := "@cert-authority " + other

	acceptNew := func(_, inferred *Config) { inferred.own.acceptNew = true }
	confirm := func(_, inferred *Config) { inferred.Confirm = func(string, string) (bool, error) { return true, nil } }
	keyAlias := func(plain, inferred *Config) {
		s.write(t, "prod", knownhosts.Line([]string{"prod", inferred.addr()}, publicOf(t, s.dir+"/hostkey"))+"\n")
		plain.own.known = inferred.own.known
		inferred.own.alias = "prod"
	}
	reversed := func(plain, inferred *Config) {
		plain.own.known = []string{s.write(t, "lab", other+"\n")}
		inferred.own.known = nil
	}
	otherCluster := func(plain, _ *Config) { plain.Cluster = "lab" }

	for name, c := range map[string]struct {
		known, worked string
		change        func(plain, inferred *Config)
		wantLogin     bool
	}{
		"it leads to the node":                {known: same, wantLogin: true},
		"the address is that of a local host": {known: other, worked: byInference, wantLogin: true},
		"it leads to another site":            {known: other},
		"it has worked for another cluster":   {known: other, worked: byInference, change: otherCluster},
		"the address has its own file":        {known: same, change: reversed},
		"the node was trusted through a CA":   {known: authority, worked: byAddress},
		"a CA, and accept-new":                {known: authority, worked: byAddress, change: acceptNew},
		"a CA, and --accept-new":              {known: authority, worked: byAddress, change: confirm},
		"a CA, and HostKeyAlias":              {known: authority, worked: byAddress, change: keyAlias},
	} {
		for _, attempt := range []string{"as root", "with ssh"} {
			t.Run(name+", "+attempt, func(t *testing.T) {
				routes := behindAlias(t, s, c.known)
				routes[1].worked = attempt
				routeCacheOf(routes[0], routes[1]).write(c.worked)
				if c.change != nil {
					c.change(&routes[0], &routes[1])
				}

				n, err := loginByAny(t.Context(), routes)

				if err == nil {
					n.close()
				}
				keyIsRejected := err != nil && strings.Contains(strings.ToLower(err.Error()), "host key")
				if (c.wantLogin && err != nil) || (!c.wantLogin && !keyIsRejected) {
					t.Errorf("got %v", err)
				}
			})
		}
	}
}

// A laptop leaves the office, and now needs the bastion.
func TestNodeIsRecognizedOnAnotherPath(t *testing.T) {
	s := startSSHD(t)
	port := testenv.FreeAddress(t).Port
	entry := knownhosts.Line([]string{fmt.Sprintf("127.0.0.1:%d", port)}, publicOf(t, s.dir+"/hostkey"))

	for _, attempt := range []string{"as root", "with ssh"} {
		routes := behindAlias(t, s, entry)
		routes[0].Port = port
		routes[1].worked = attempt
		routeCacheOf(routes[0], routes[1]).write(byAddress)

		logsIn(t, routes)
	}
}

func TestPathIsNotCachedForAnUnidentifiedCluster(t *testing.T) {
	routes := twoRoutes(t, testenv.FreeAddress(t).Port, startSSHD(t))
	routes[0].Cluster = ""

	logsIn(t, routes)

	if got := routeCacheOf(routes[0], routes[1]).read(); got != "" {
		t.Errorf("every such cluster is now reached %s", got)
	}
}

// The address has worked, and an alias now leads to a machine whose key is not trusted for it.
func TestMasterThatAcceptedAnyKeyIsNotUsed(t *testing.T) {
	testenv.Binary(t, "socat")
	s := startSSHD(t)
	otherKey := testenv.Must(ssh.NewSignerFromKey(newKey(t))).PublicKey()
	closed := testenv.FreeAddress(t).Port

	for name, settings := range map[string]string{
		"no strict checking": "StrictHostKeyChecking no",
		"no known hosts":     "StrictHostKeyChecking accept-new\nUserKnownHostsFile /dev/null",
	} {
		t.Run(name, func(t *testing.T) {
			known := s.write(t, "usual", knownhosts.Line([]string{fmt.Sprintf("127.0.0.1:%d", closed)}, otherKey)+"\n")
			home(t, fmt.Sprintf("Host prod-w1\nHostName 127.0.0.1\nProxyCommand socat - TCP:%s\n%s\n%s"+
				"Host *\nPort %d\nUserKnownHostsFile %s\n", s.addr(), settings, controlPath(t), closed, known))
			startOwnMaster(t, "prod-w1", s.key)
			c := Config{Name: "w1", Address: "127.0.0.1", CacheDir: t.TempDir(), Cluster: "prod", test: s.config(t).test}
			routes := routesTo(t.Context(), c)
			routes[0].own.known = routes[1].own.known // different files alone would prevent its use
			routes[1].worked = "with ssh"
			routeCacheOf(routes[0], routes[1]).write(byAddress)

			_, err := loginByAny(t.Context(), routes)

			mentions(t, err, "the SSH settings for prod-w1 may lead to another machine")
		})
	}
}

func TestRejectedKeyIsReportedIfOnlySSHHasCredentials(t *testing.T) {
	s := startSSHD(t)
	routes := behindAlias(t, s, "")
	routes[1].own.keys = nil
	routeCacheOf(routes[0], routes[1]).write(byAddress)

	_, err := loginByAny(t.Context(), routes)

	if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), sshRejectedKey) {
		t.Errorf("got %v", err)
	}
}
