# unit_files UNIT...: prints the properties of each unit, and then their unit files, drop-ins and environment files. Sets $files to those.
unit_files() {
	files=
	for u; do
		frame "unit $u"; S=$(systemctl show -p FragmentPath -p DropInPaths -p EnvironmentFiles -p ActiveState -p UnitFileState "$u"); echo "$S"
		for f in $(echo "$S" | sed -nE 's/^(FragmentPath|DropInPaths|EnvironmentFiles?)=//p' | tr ' ' '\n' | grep '^/'); do
			case " $files " in *" $f "*) continue ;; esac
			files="$files $f"
		done
	done
	for f in $files; do [ -f "$f" ] && { frame "file $f"; cat "$f"; }; done
}
