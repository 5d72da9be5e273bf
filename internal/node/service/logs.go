package service

import _ "embed"

// LogsScript defines the shell function `logs UNIT MINUTES LINES FORMAT`, which prints the last lines of the log of a unit or static pod.
// FORMAT is a journalctl output format. It needs the layout's variables.
var LogsScript = dockershim + logsText

//go:embed logs.sh
var logsText string
