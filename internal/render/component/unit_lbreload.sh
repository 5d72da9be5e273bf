# Makes quorate-lb reload its configuration or, if its binary was replaced, hand over to the new one.
# Part of a unit file: see unitscripts.go before you change the code.
if [ /proc/$MAINPID/exe -ef @BINARY@ ]; then
	kill -HUP $MAINPID;
else
	kill -USR2 $MAINPID;
fi
