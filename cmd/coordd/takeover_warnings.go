package main

import (
	"fmt"
	"io"
)

// luaExactTokens is the first number that Lua prints rounded.
const luaExactTokens = 1e14

// warnAboutTokens says where fencing can go wrong after a restore. floor is 0 if none was given.
func warnAboutTokens(out io.Writer, floor, lastToken uint64) {
	warn := func(text string) { _, _ = fmt.Fprintln(out, "warning:", text) }
	if floor > 0 {
		warn("--token-floor is trusted as given. If a higher token was ever granted, for example " +
			"after an earlier restore, tokens go back and guards refuse the new holders. Read the " +
			"floor from the guards now, or leave the flag out")
	}
	if lastToken >= luaExactTokens {
		warn("tokens will have more than 14 digits, which Lua rounds in tostring, .. and cjson. " +
			"Scripts must pass them on as integers or use string.format('%d'); --token-floor gives " +
			"shorter ones")
	}
	warn("counters in keys go back to their values in this state. That includes the fencing " +
		"tokens that libraries count themselves, such as those of Redisson's RFencedLock: raise " +
		"them with INCRBY before clients return")
}
