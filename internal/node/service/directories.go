package service

import "strings"

// StateDirectory returns the unit file line that makes systemd create a directory under /var/lib (systemd.exec(5)).
func StateDirectory(dir string) string {
	return "StateDirectory=" + strings.TrimPrefix(dir, "/var/lib/")
}

// RuntimeDirectory is like StateDirectory, for a directory under /run.
func RuntimeDirectory(dir string) string {
	return "RuntimeDirectory=" + strings.TrimPrefix(dir, "/run/")
}

// LogsDirectory is like StateDirectory, for a directory under /var/log.
func LogsDirectory(dir string) string {
	return "LogsDirectory=" + strings.TrimPrefix(dir, "/var/log/")
}
