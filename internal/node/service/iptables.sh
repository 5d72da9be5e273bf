# replace_rules TOOL COMMENT [RULE...]: replaces the filter rules that have the comment. TOOL is iptables or ip6tables, and each rule starts
# with its chain. The previous rules are deleted last, so that no packet slips through. This text is passed to systemd-run, like
# workloads.sh.
replace_rules() (
	tool=$1 comment=$2
	shift 2
	previous=$($tool -w -S) || exit
	for rule; do $tool -w -I $rule -m comment --comment "$comment" || exit; done
	echo "$previous" | sed -nE "/--comment .?$comment/s/^-A/-D/p" | xargs -r -L 1 "$tool" -w
)

# delete_rules COMMENT: deletes them in each IP family that the host supports.
delete_rules() {
	for tool in iptables ip6tables; do ! $tool -w -S INPUT >/dev/null 2>&1 || replace_rules $tool "$1" || return; done
}
