package host

import (
	"os"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

// loginCache is a file that says which of several ways to log in has worked. It only changes the order in which they are tried, so its
// errors are ignored. "" means that there is no cache.
type loginCache string

// loginCacheOf returns the cache for the attempts on one route, or for the choice between routes.
func loginCacheOf(routes ...Config) loginCache {
	if routes[0].CacheDir == "" {
		return ""
	}
	key := strings.Join(lists.Map(routes, Config.routeKey), "\n")
	return loginCache(filepath.Join(routes[0].CacheDir, Sum([]byte(key))))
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
