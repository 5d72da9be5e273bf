package clone

import "regexp"

// loadsStream matches a directive that loads nginx's stream module, or includes the distribution's list of modules.
var loadsStream = regexp.MustCompile(`(?m)^[^#\n]*(load_module\s+\S*ngx_stream_module|include\s+\S*modules)`)

// WithStreamModule adapts the configuration of an nginx that had the stream module built in to one that must load it.
func WithStreamModule(config []byte, directive string) []byte {
	if loadsStream.Match(config) {
		return config
	}
	return append([]byte(directive+"\n"), config...)
}
