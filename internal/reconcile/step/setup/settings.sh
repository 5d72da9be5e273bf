# Applies the settings now, and makes sure that they survive a reboot. A file that is read after quorate's, as hardening guides often add,
# would otherwise override them.
for m; do case $m in *.*) ;; *) modprobe -q "$m" 2>/dev/null || true ;; esac; done
sysctl -q -p $AT_SYSCTLS
last=
for f in "${AT_SYSCTLS%/*}"/*.conf; do
	case $f in "$AT_SYSCTLS") last=own ;; "$AT_SYSCTLS_LAST") ;; *)
		for k; do case $k in *.*) [ -z "$last" ] || ! grep -qs "^[^#;]*${k##*.}" "$f" || last=$f ;; esac; done ;;
	esac
done
case $last in /*) cp -p $AT_SYSCTLS $AT_SYSCTLS_LAST ;; esac
