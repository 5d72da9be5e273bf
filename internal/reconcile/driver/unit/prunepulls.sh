# Removes the files that quorate wrote for spec.imagePulls, except those among the arguments.
for f in "$AT_REGISTRIES"/*/hosts.toml "$AT_CONTAINERD_NO_PROXY"; do
	case " $* " in *" $f "*) continue ;; esac
	if [ -f "$f" ] && head -n 1 "$f" | grep -q '^# Written by quorate'; then
		rm -- "$f"
		rmdir "${f%/*}" 2>/dev/null || true # even an empty directory hides _default
	fi
done
