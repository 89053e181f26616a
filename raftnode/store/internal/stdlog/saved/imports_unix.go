//go:build !windows

package saved

import (
	_ "log/syslog" // imported by capnslog

	_ "github.com/coreos/go-systemd/journal" // imported by capnslog
)
