# Prints the peak memory in KiB and the bytes read from disk, for each process with one of the given names.
for p in $(own_pids "$@"); do grep -hE '^(VmHWM|read_bytes):' "/proc/$p/status" "/proc/$p/io"; done; true
