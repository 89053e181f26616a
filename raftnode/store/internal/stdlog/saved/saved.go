// Package saved records the standard logger just before capnslog changes it; see package stdlog.
package saved

import (
	_ "bufio" // imported by capnslog
	"log"
	_ "path/filepath" // imported by capnslog
)

// The settings of the standard logger.
var (
	Writer = log.Writer()
	Flags  = log.Flags()
	Prefix = log.Prefix()
)
