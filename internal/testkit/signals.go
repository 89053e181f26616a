package testkit

import (
	"os"
	"os/signal"
	"syscall"
)

// ResetChildSignals makes child processes start with the default action for SIGINT and SIGHUP.
//
// A test that was started with "&" in a script, or with nohup, ignores these signals, and its
// children would inherit that. A handler is not inherited, so this installs one that does nothing.
func ResetChildSignals() {
	for _, sig := range []os.Signal{syscall.SIGINT, syscall.SIGHUP} {
		if signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig)
		}
	}
}
