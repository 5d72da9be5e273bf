# unit_files UNIT...: prints the properties of each unit, and then their unit files, drop-ins and environment files. Sets $files to those.
# The configuration file of etcd counts as an environment file.
unit_files() {
	files=
	for u; do
		frame "unit $u"; S=$(systemctl show -p FragmentPath -p DropInPaths -p EnvironmentFiles -p ActiveState -p UnitFileState "$u"); echo "$S"
		of_unit=$(echo "$S" | sed -nE 's/^(FragmentPath|DropInPaths|EnvironmentFiles?)=//p' | tr ' ' '\n' | sed -n '/^\//p')
		etcd_config=$(sed -nE "s,^([^#]*[^#a-z-])?(--config-file|ETCD_CONFIG_FILE)[= \"']+(/[A-Za-z0-9_./@+-]+).*,\3,p" /dev/null $of_unit 2>/dev/null) || :
		case $u in *docker*) etcd_config= ;; esac
		[ -z "$etcd_config" ] || echo EnvironmentFiles= $etcd_config
		for f in $of_unit $etcd_config; do
			case " $files " in *" $f "*) continue ;; esac
			files="$files $f"
		done
	done
	for f in $files; do [ -f "$f" ] && { frame "file $f"; cat "$f"; }; done
}
