package clone

import "testing"

func TestStreamModuleIsLoadedOnce(t *testing.T) {
	const load = "load_module /usr/lib/nginx/modules/ngx_stream_module.so;"
	for config, added := range map[string]bool{
		"stream {}\n": true, "# " + load + "\nstream {}\n": true,
		load + "\nstream {}\n": false, "include /etc/nginx/modules-enabled/*.conf;\nstream {}\n": false,
	} {
		want := config
		if added {
			want = load + "\n" + config
		}
		if got := string(WithStreamModule([]byte(config), load)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
