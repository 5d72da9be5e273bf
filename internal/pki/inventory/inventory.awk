
# Reads what inventory.sh has collected about units, and follows their references. It is sent in single quotes, and so contains none.
BEGIN { max_files = 1000; max_size = 131072; max_depth = 6; units = 1 }

/^$/ { units++; next }
/^\/proc\// { split($0, part, /[\/:]/); process[part[3], part[4]] = process[part[3], part[4]] substr($0, index($0, ":") + 1) "\n"; next }
/^POD=/ { pods[++pod_count] = substr($0, 5); next }
/^CNI=/ { plugins[++plugin_count] = substr($0, 5); next }
{
	name = substr($0, 1, index($0, "=") - 1)
	sub(/^EnvironmentFile$/, "EnvironmentFiles", name)
	unit[units, name] = (unit[units, name] == "" ? "" : unit[units, name] " ") substr($0, index($0, "=") + 1)
}

END {
	for (u = 1; u < units; u++) if (index(first, " " unit[u, "Id"] " ")) read_unit(u)
	for (p = 1; p <= pod_count; p++) if (pods[p] ~ /\.(ya?ml|json)$/) read_pod(pods[p])
	follow()

	for (u = 1; u < units; u++) read_unit(u)
	begin("CNI", "/")
	for (p = 1; p <= plugin_count; p++) refer("config", plugins[p])
	follow()

	if (!truncated) frame("end")
}

function frame(title) { printf "\n%s inventory %s\n", ENVIRON["quorate_mark"], title }

function begin(id, working_dir) {
	source = sources[++source_count] = id
	cwd = working_dir
	pod = pod_of[id]
	setting = "-"
	relative = 0
}

function note(line) { if (!noted[source, line]++) notes[source] = notes[source] line "\n" }

# The variables of a process count only if they are paths or URLs, because several components may share an environment file.
function read_unit(u,    pid, command, dir, words, n, i) {
	if (unit[u, "Id"] == "" || seen[unit[u, "Id"]]++) return
	pid = unit[u, "MainPID"]
	dir = unit[u, "WorkingDirectory"]
	sub(/^[-!]/, "", dir)
	begin(unit[u, "Id"], dir ~ /^\// ? dir : "/")

	command = process[pid, "cmdline"] " " unit[u, "ExecStart"]
	scan(command " " unit[u, "Environment"], cwd)
	n = split(process[pid, "environ"], words, "\n")
	for (i = 1; i <= n; i++) if (words[i] ~ /^[A-Za-z0-9_]+=[^- ][^ ]*$/) scan(words[i], cwd)
	if (command ~ /\/containerd / && command !~ / (-c|--config)/) refer("config", containerd_config)

	n = split(unit[u, "EnvironmentFiles"], words, " ")
	for (i = 1; i <= n; i++) refer(process[pid, "cmdline"] ~ /\n-/ ? "unit" : "environment", words[i])
	n = split(unit[u, "FragmentPath"] " " unit[u, "DropInPaths"], words, " ")
	for (i = 1; i <= n; i++) refer("unit", words[i])
}

function read_pod(manifest,    text, line, words, n, i) {
	while ((getline line < manifest) > 0) { sub(/(^|[ \t])#.*/, "", line); text = text line "\n" }
	close(manifest)
	sub(/.*\//, "pod ", manifest)
	pod_of[manifest] = manifest
	begin(manifest, "/")

	n = split(text, words, /[][ \t\r\n"\047,:{}]+/)
	for (i = 2; i <= n; i++) {
		if (words[i] !~ /^\/./) continue
		sub(/\/$/, "", words[i])
		if (words[i - 1] == "mountPath") mounts[pod] = mounts[pod] " " words[i]
		if (words[i - 1] == "path") volumes[pod] = volumes[pod] " " words[i]
	}
	scan(text, cwd)
}

# A path in a pod is sought in every volume that is mounted elsewhere than on the host, which is simpler than matching their names.
function refer_mounted(by, path,    mount, volume, m, v, moved) {
	for (m = split(mounts[pod], mount, " "); m > 0; m--) {
		if (index(path, mount[m] "/") != 1) continue
		if (index(volumes[pod] " ", " " mount[m] " ")) { refer(by, path); return }
		moved = mount[m]
	}
	if (moved == "") { refer(by, path); return }

	for (v = split(volumes[pod], volume, " "); v > 0; v--)
		if (!index(mounts[pod] " ", " " volume[v] " ")) refer(by, volume[v] substr(path, length(moved) + 1))
}

# scan finds servers and paths in any syntax. The word before a path counts as the name of its setting.
function scan(text, dir,    url, is_proxy, words, n, i, word) {
	while (match(text, /[a-z]+:\/\/[^ \t\r\n"\047,}\\]*/)) {
		url = substr(text, RSTART, RLENGTH)
		is_proxy = tolower(substr(text, 1, RSTART - 1)) ~ /proxy=.?$/
		text = substr(text, 1, RSTART - 1) " url " substr(text, RSTART + RLENGTH)
		if (!is_proxy && url ~ /^https?:\/\/[^@\/]+:[0-9]+\/?$/) { gsub(/^https?:|\//, "", url); note("server " url) }
	}

	n = split(text, words, /[][ \t\r\n"\047,:;={}()\\]+/)
	for (i = 1; i <= n; i++) {
		word = words[i]
		if (word ~ /^(-*$|[&|>!])/) continue
		if (setting == "--cert-dir" && word !~ /^-/) { # no setting names the certificate that a kubelet has requested
			refer_mounted("cert", (word ~ /^\// ? "" : cwd "/") word "/kubelet-server-current.pem")
			setting = "-"
			continue
		}
		if (word ~ /^\//) { refer_mounted(setting, word); relative = 0; continue }

		if (relative && word !~ /^-/) {
			refer(setting, dir "/" word)
			if (dir != cwd) refer(setting, cwd "/" word)
		}
		setting = tolower(word)
		relative = setting ~ /(file|config|certificate|authority|client.key|^path)$/
	}
}

# A secret in base64 may begin with a slash, and must not appear in the arguments of stat.
function refer(by, path) {
	if (by ~ /(^mountpath|secret|token|password|data)$/ || by ~ /(^|[-_])(log|pid)([-_]?(path|file|outputs))?$/) return
	while (sub(/\/\.?\//, "/", path) || sub(/\/[^\/]+\/\.\.\//, "/", path)) continue
	if (path !~ /^\// || path ~ /[\047 ]/ || length(path) > 255) return
	if (path ~ /^\/(proc|sys|dev|(usr\/)?s?bin)\// || path ~ /^\/etc\/(hosts|resolv\.conf|shadow|passwd)$/) return

	ref_count[source]++
	ref_by[source, ref_count[source]] = by ~ /cert|crt|key|bootstrap.kubeconfig$|auth.file$|^(unit|environment|-*config(.file)?|etcd_config_file)$/ ? by : "-" # any other word may be a password
	ref_to[source, ref_count[source]] = path
	if (path in cwd_of) return
	if (++file_count > max_files) { truncated = 1; return }
	cwd_of[path] = cwd
	pod_of[path] = pod
	queue = queue " \047" path "\047"
}

function follow(    depth, command, line, field, id, i) {
	for (depth = 0; queue != "" && depth < max_depth; depth++) {
		command = "stat -L -c \"%f %s %n\"" queue
		queue = ""
		while ((command | getline line) > 0) {
			split(line, field, " ")
			if (field[1] ~ /^8...$/ && field[2] + 0 <= max_size) read_file(field[3])
		}
		close(command)
	}
	if (queue != "") truncated = 1

	while (printed < source_count) {
		id = sources[++printed]
		frame("of " id)
		for (i = 1; i <= ref_count[id]; i++) if (ref_to[id, i] in exists) print "ref", ref_by[id, i], ref_to[id, i]
		printf "%s", notes[id]
		if (!(id in kubeconfigs)) continue
		frame("conf " id)
		redact(id, "server|client-certificate-data|certificate-authority-data")
	}
	fflush()
}

function read_file(path,    dir, line, block) {
	exists[path] = 1
	begin(path, cwd_of[path])
	dir = path
	sub(/\/[^\/]*$/, "", dir)

	while ((getline line < path) > 0) {
		if (line ~ /^\177ELF/) break
		sub(/^\357\273\277/, "", line)
		if (line ~ /PRIVATE KEY-----/) note("has key")
		if (line ~ /-----BEGIN /) block = line
		if (block ~ /^-----BEGIN CERTIFICATE-----[ \r]*$/) notes[path] = notes[path] line "\n"
		if (block != "") { if (line ~ /-----END /) block = ""; continue }

		sub(/(^|[ \t])#.*/, "", line)
		if (line ~ /(^|[ \t{,"])kind"? *:/) note("has kind")
		if (line ~ /(^|[ \t{,"])contexts"? *:/) kubeconfigs[path] = 1
		if (line ~ /(^|[ \t{,"])(client-key-data|secret|token)"? *:/) note("has secret")
		scan(line, dir)
	}
	close(path)
}
