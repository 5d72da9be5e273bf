# Restarts the kubelet's unit $1, unless it started in the last 10 seconds.
began=$(systemctl show -p ActiveEnterTimestampMonotonic "$1" | cut -d= -f2-) # in µs
read -r up rest </proc/uptime
[ $((${up%.*} - ${began%??????})) -lt 10 ] || systemctl restart "$1"
sleep 0.5 # this script is run repeatedly
