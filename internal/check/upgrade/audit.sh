# Prints the latest requests to deprecated APIs from the API server's audit log, if that is written to a file.
p=$(own_pids kube-apiserver | head -n 1)
[ -n "$p" ] || exit 0
f=/proc/$p/root$(tr '\0' '\n' <"/proc/$p/cmdline" | sed -n 's/^--audit.log.path=//p; /^--audit.log.path$/{n;p;}' | tail -n 1)
[ ! -f "$f" ] || tail -c 100M "$f" | grep -F k8s.io/removed-release | tail -c 1M
