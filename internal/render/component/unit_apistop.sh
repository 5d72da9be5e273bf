# Shuts the API server down, refuses new connections shortly before its listener closes, and waits for it to exit.
# Part of a unit file: see unitscripts.go before you change the code.
kill -TERM ${MAINPID} && sleep 2.5 && @REFUSE@;
while kill -0 ${MAINPID}; do sleep 0.1; done 2>/dev/null
