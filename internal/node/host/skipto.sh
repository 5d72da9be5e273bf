m=$1; shift; while IFS= read -r l && [ "$l" != "$m" ]; do :; done; exec "$@"
