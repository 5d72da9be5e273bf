# Prints where files are on a host that can pass them on to others.
for p; do
	for d in $AT_SEED $AT_STORE; do [ ! -s "$d/$p" ] || { echo "there $p $d"; break; }; done
done
