# Admits new connections once the API server is ready, or after 150 attempts.
# Part of a unit file: see unitscripts.go before you change the code.
for i in $(seq 150); do
	curl -skf --noproxy @LOOPBACK@ -m 2 -o /dev/null https://@ADDRESS@/readyz && break;
	sleep 0.2;
done;
@ADMIT@ || :
