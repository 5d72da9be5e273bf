# open_dirs DIR...: makes those that exist accessible to all users.
open_dirs() {
	for d; do [ ! -d "$d" ] || chmod go+rx "$d"; done
}
