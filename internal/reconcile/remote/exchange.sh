# Replaces files with their staged copies, restarts units, and prints the backup directory. Arguments: KEPT UNITS FILE...
k=$1/$(date -u +%Y%m%dT%H%M%SZ) units=$2; shift 2
mkdir -p -m 700 "$k"
for f; do mkdir -p "$k${f%/*}"; cp -p "$f" "$k$f"; done
for f; do mv -f "$f.quorate" "$f"; done
systemctl try-restart --no-block $units
sleep 2 # an observation does not count a process that has just started, so another step would start it again
echo "$k"
