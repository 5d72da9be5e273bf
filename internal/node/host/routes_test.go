package host

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/crypto/ssh"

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

// Another machine on the operator's own network has the node's private address.
func TestKeyOfALocalMachineIsNotRecordedForANodeBehindAProxy(t *testing.T) {
	other := authServer(t, &ssh.ServerConfig{PublicKeyCallback: func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) {
		return nil, errors.New("no")
	}})
	routes := twoRoutes(t, other, startSSHD(t))
	routes[0].Confirm = func(host, _ string) (bool, error) {
		t.Errorf("it has asked about the key of %s", host)
		return true, nil
	}

	logsIn(t, routes)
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

func TestNewHostIsAcceptedDirectlyIfItsProxyFails(t *testing.T) {
	s := startSSHD(t)
	routes := twoRoutes(t, s.port, s)
	routes[0].own.known = []string{t.TempDir() + "/known_hosts"}
	routes[1].Port = testenv.FreeAddress(t).Port

	logsIn(t, routes)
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
