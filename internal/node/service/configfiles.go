package service

import _ "embed"

// ConfigFiles defines the shell function shared_files, and the variable pending_restarts.
//
//go:embed configfiles.sh
var ConfigFiles string
