# On a host of CentOS 7's age, stores the fence on stdin, enforces it with iptables now and at every boot, and exits. The file is what an
# observation reads, so it is installed only once the rules are in effect. Needs host.OldHost and service.Iptables.

# rules TOOL FILE: prints the rules of a fence for iptables or ip6tables.
rules() {
	[ ! -e "$2" ] || awk -v family="${1%tables}" -v ports="$PORT_ETCD_CLIENT $PORT_ETCD_PEER" '$1 == family {
		for (i = split(ports, port); i > 0; i--)
			print ($2 == "saddr" ? "INPUT -s" : "OUTPUT -d"), $3, "-p tcp --dport", port[i], "-j REJECT --reject-with tcp-reset"
	}' "$2"
}

# load FILE
load() {
	file=$1
	for tool in $tools; do
		set --
		while read -r rule; do [ -z "$rule" ] || set -- "$@" "$rule"; done <<-END
			$(rules "$tool" "$file")
		END
		replace_rules "$tool" quorate-etcd "$@" || return
	done
}

if old_host; then
	mkdir -p "${AT_FENCE%/*}"
	rm -f $AT_FENCE.new
	cat >$AT_FENCE.new
	tools=iptables
	! grep -qs 'ip6 saddr' $AT_FENCE $AT_FENCE.new || tools="iptables ip6tables"
	touch $AT_FENCE_UNIT # DropFenceUnit deletes the rules only if it exists
	load $AT_FENCE.new || { load $AT_FENCE; exit 1; }
	commands=$(for tool in $tools; do
		rules "$tool" $AT_FENCE.new | sed "s,.*,ExecStart=$(command -v "$tool") -w -I & -m comment --comment quorate-etcd,"
	done)
	cat >$AT_FENCE_UNIT <<-END
		[Unit]
		Description=Firewall rules against the hosts of a superseded etcd cluster
		After=iptables.service ip6tables.service firewalld.service
		Before=$UNIT_ETCD.service $UNIT_KUBELET.service

		[Service]
		Type=oneshot
		$commands

		[Install]
		WantedBy=multi-user.target
	END
	chmod 644 $AT_FENCE_UNIT
	systemctl enable -q --no-reload "${AT_FENCE_UNIT##*/}"
	sync
	mv -T $AT_FENCE.new $AT_FENCE
	sync
	exit
fi
