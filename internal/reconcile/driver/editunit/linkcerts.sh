# Makes each given NAME-current.pem a symlink to NAME-first.pem. A file in its place gets the suffix .old, and its path is printed.
for l; do
	[ -L "$l" ] || [ ! -e "$l" ] || { mv -f "$l" "$l.old"; echo "$l"; }
	ln -sfn "${l%-current.pem}-first.pem" "$l"
done
