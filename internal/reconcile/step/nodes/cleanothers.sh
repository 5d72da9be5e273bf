# The part of both cleanup scripts that tells the user's files from the cluster's, in directories that may hold either.

# back_up_others DIR...: backs up what quorate did not put into its own directories, such as a cluster file.
back_up_others() {
	for d; do
		for f in "$d"/* "$d"/.[!.]*; do
			case " $AT_OWN_NO_BACKUP " in *" $f "*) continue ;; esac
			case $f in
			"$d"/.quorate-*) ;;
			*) back_up "$f" ;;
			esac
		done
	done
}

# move_failed PATH BACKUP: exits, after deleting the partial copy that mv leaves on a full disk. If the original lacks anything that the
# copy has, mv may have begun to delete it, so the copy stays.
move_failed() {
	if copied=$(find "$2$1" 2>/dev/null) && printf '%s\n' "$copied" | (
		while IFS= read -r entry; do [ -e "${entry#"$2"}" ] || [ -L "${entry#"$2"}" ] || exit 1; done
	); then rm -rf -- "${2:?}${1:?}"; fi
	die "$1 cannot be moved to $2${1%/*}; is there space?"
}
