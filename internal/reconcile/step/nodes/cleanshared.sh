# The beginning of both cleanunits.sh and demote.sh. The arguments and the output are those of clean.sh.
set -u
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
cluster=$1 mode=$2
shift 2
to_destroy=" $* " kept= destroyed=0

die() {
	echo "$1" >&2
	exit 1
}

# back_up PATH...: moves each to this run's backup directory.
back_up() {
	for p; do
		[ -e "$p" ] || continue
		if [ -z "$kept" ]; then
			kept=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
			mkdir -p -m 700 $AT_KEPT || die "$AT_KEPT cannot be created"
			echo "kept $kept"
		fi
		mkdir -p -m 700 "$kept" && mkdir -p "$kept${p%/*}" && mv -- "$p" "$kept${p%/*}/" || move_failed "$p" "$kept"
	done
}

# disable_units UNIT...: stops and disables those that exist.
disable_units() {
	for u; do
		systemctl cat "$u.service" >/dev/null 2>&1 || continue
		systemctl disable -q "$u.service" 2>/dev/null
		systemctl stop "$u.service" || die "$u does not stop"
	done
}

# with_keys PATH...: lists the text files at or below these paths that have a private key or an encryption key.
with_keys() { grep -rlsIE -D skip -e "$a_key" "$@" | sort -u; }

# destroy_shared_keys: destroys every copy of the cluster's keys in its directories, except for those in $spared.
destroy_shared_keys() {
	case $to_destroy in *[0-9a-f]*)
		for f in $(with_keys $AT_KUBERNETES $AT_PKI $AT_KEPT $AT_CA_KEY $AT_ETCD_CA_KEY $AT_FRONT_PROXY_CA_KEY $AT_SA_KEY $AT_ENCRYPTION \
			${secrets:-}); do
			[ -f "$f" ] && [ ! -L "$f" ] || continue
			case " ${spared:-} " in *" $f "*) continue ;; esac
			case $to_destroy in *" $(sha256sum <"$f" | cut -c 1-64) "*) ;; *) continue ;; esac
			shred -n 1 -u -- "$f" 2>/dev/null || rm -f -- "$f"
			[ ! -e "$f" ] || die "$f cannot be destroyed"
			destroyed=$((destroyed + 1))
		done
		[ $destroyed = 0 ] || echo "destroyed $destroyed files with the cluster's keys"
		;;
	esac
}

remove_etcd_data() {
	case $to_destroy in *" data "*)
		if [ -d $AT_ETCD_DATA/member ]; then
			find $AT_ETCD_LOG -maxdepth 1 -type f \( -name '*.wal' -o -name '*.tmp' \) -exec shred -n 1 -u -- {} + 2>/dev/null
			find $AT_ETCD_DATA/member -xdev -type f -exec shred -n 1 -u -- {} + 2>/dev/null
			rm -rf $AT_ETCD_DATA/member || die "$AT_ETCD_DATA/member cannot be destroyed"
			echo "destroyed etcd's data"
		fi
		destroy_history || die "$AT_HISTORY_DIR cannot be destroyed"
		;;
	esac
	for f in $AT_ETCD_LOG/*.wal; do back_up "$f"; done
	back_up $AT_ETCD_DATA/member $AT_ETCD_DATA/.quorate-old $AT_ETCD_LOG/.quorate-old $AT_HISTORY_DIR
}

in_use() { case " ${secrets_in_use:-} " in *" $1 "*) ;; *) return 1 ;; esac; }

back_up_secrets() { for f in ${secrets:-}; do in_use "$f" || back_up "$f"; done; }

owner=$(cat $AT_MARKER 2>/dev/null)
[ -z "$owner" ] || [ "$owner" = "$cluster" ] || die "this host belongs to the cluster \"$owner\" and not to \"$cluster\"; nothing was changed"
[ -n "$owner" ] || { echo "left everything: the host has no marker file for this cluster"; exit 0; }
