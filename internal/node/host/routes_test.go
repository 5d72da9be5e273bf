package host

import (
	"errors"
	"fmt"
	"os"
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
	c := Config{Name: "w1", Address: "127.0.0.1", CacheDir: t.TempDir(), test: s.config(t).test}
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
	routes := twoRoutes(t, testenv.FreeAddress(t).Port, startSSHD(t))
	cache := loginCacheOf(routes...)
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

	if got := loginCacheOf(routes...).read(); got != byAddress {
		t.Errorf("it has logged in %s", got)
	}
}

// With Kerberos, for example, only ssh has credentials.
func TestDeadHostIsUnreachableWithoutAKey(t *testing.T) {
	s := startSSHD(t)
	routes := twoRoutes(t, testenv.FreeAddress(t).Port, s)
	testenv.Check(t, os.Remove(s.key))
	loginCacheOf(routes...).write(byAddress)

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

	routes := routesTo(t.Context(), Config{Name: "w1", Address: "127.0.0.1", CacheDir: t.TempDir(), test: s.config(t).test})
	routes[0].Port = testenv.FreeAddress(t).Port
	return routes
}

func TestAliasWithItsOwnKnownHosts(t *testing.T) {
	s := startSSHD(t)
	entry := func(key ssh.PublicKey) string { return knownhosts.Line([]string{"127.0.0.1"}, key) }
	same := entry(publicOf(t, s.dir+"/hostkey"))
	other := entry(testenv.Must(ssh.NewSignerFromKey(newKey(t))).PublicKey())

	for name, c := range map[string]struct {
		known, worked string
		wantLogin     bool
	}{
		"it leads to the node":                {known: same, wantLogin: true},
		"it leads to another site":            {known: other},
		"the node was trusted through a CA":   {known: "@cert-authority " + other, worked: byAddress},
		"the address is that of a local host": {known: other, worked: byInference, wantLogin: true},
	} {
		for _, attempt := range []string{"as root", "with ssh"} {
			t.Run(name+", "+attempt, func(t *testing.T) {
				routes := behindAlias(t, s, c.known)
				routes[1].worked = attempt
				loginCacheOf(routes...).write(c.worked)

				n, err := loginByAny(t.Context(), routes)

				if err == nil {
					n.close()
				}
				if (err == nil) != c.wantLogin {
					t.Errorf("got %v", err)
				}
			})
		}
	}
}
