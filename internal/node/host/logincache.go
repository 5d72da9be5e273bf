package host

import (
	"os"
	"path/filepath"
	"strings"
)

// loginCache is a file that says which of several ways to log in has worked. Without it, a login is like a first one, so its errors are
// ignored. "" means that there is no cache.
type loginCache string

// loginCacheOf returns the cache for the attempts on one route.
func loginCacheOf(c Config) loginCache { return c.cacheFor(c.routeKey()) }

// routeCacheOf returns the cache for the choice between two routes. Different paths may lead to different machines, so no other cluster
// shares that choice.
func routeCacheOf(plain, inferred Config) loginCache {
	key := plain.routeKey() + "\n" + inferred.routeKey()
	switch {
	case plain.samePath(inferred):
		return plain.cacheFor(key)
	case plain.Cluster == "":
		return ""
	}
	return plain.cacheFor(key + "\n" + plain.Cluster + "\n" + plain.Name)
}

func (c Config) cacheFor(key string) loginCache {
	if c.CacheDir == "" {
		return ""
	}
	return loginCache(filepath.Join(c.CacheDir, Sum([]byte(key))))
}

func (c Config) routeKey() string {
	return strings.Join([]string{c.addr(), c.User, c.own.user, c.Jump, c.own.jump, c.own.command}, " ")
}

func (file loginCache) read() string {
	text, _ := os.ReadFile(string(file))
	return string(text)
}

// write stores a name, or removes the file if that is empty.
func (file loginCache) write(name string) {
	switch {
	case file == "", name == file.read():
	case name == "":
		_ = os.Remove(string(file))
	default:
		_ = os.MkdirAll(filepath.Dir(string(file)), 0o700)
		_ = os.WriteFile(string(file), []byte(name), 0o600)
	}
}
