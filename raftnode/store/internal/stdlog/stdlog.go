// Package stdlog gives the standard logger back to the program. raft-wal depends on capnslog, whose
// init function replaces that logger's output, flags and prefix.
//
// Go initializes the first package, by import path, whose imports are initialized. Package saved
// has the imports of capnslog and sorts just before it, and this package follows both. Settings
// that the program's own init functions make before or after these three are therefore kept.
package stdlog

import (
	"log"

	_ "github.com/coreos/pkg/capnslog" // must be initialized first

	"github.com/coordd/coordd/raftnode/store/internal/stdlog/saved"
)

func init() {
	log.SetOutput(saved.Writer)
	log.SetFlags(saved.Flags)
	log.SetPrefix(saved.Prefix)
}
