# Terminates the processes of the static pod $POD. Needs workloads.sh.
for p in $(own_pids "$POD"); do kill "$p" || true; done
