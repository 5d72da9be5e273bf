package service

import _ "embed"

// ConfigFiles defines the shell functions component_files and shared_files, and the variable pending_restarts.
//
//go:embed configfiles.sh
var ConfigFiles string
