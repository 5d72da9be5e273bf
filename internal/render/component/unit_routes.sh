# Restores the routes to pods whenever one is deleted or a link comes back.
# Part of a unit file: see unitscripts.go before you change the code.
while :; do
	sh -c 'echo $$; exec ip @FAMILY@ monitor route' | {
		read monitor;
		# Give the monitor time to start listening.
		sleep 0.2;
		grep '^route replace' @ROUTES@ | ip @FAMILY@ -force -batch -;
		grep -E -m 1 '^Deleted .* proto @PROTOCOL@|proto kernel @SCOPE@';
		kill $monitor;
	};
done
