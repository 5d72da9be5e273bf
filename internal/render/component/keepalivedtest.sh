output=$(setsid "$1" --config-test --use-file "$2" 2>&1)
case $? in
0) exit 0 ;;
143) [ -n "$output" ] || exit 0 ;;
esac
echo "$output" >&2
exit 1
