// Package poolcondition sends POOL.CREATE, POOL.DELETE and POOL.EVICT with a condition, so that a
// copy that runs late changes nothing that came after it.
//
// The first attempt has a value that cannot be outdated. The cluster refuses it if it would have an
// effect that a late copy must not have, and names the current value. The caller therefore needs no
// permission for any other command.
package poolcondition

import (
	"math"
	"slices"
)

type condition struct {
	option, first string
	attempts      int
}

var conditions = map[string]condition{
	// The deletion of any pool changes this value, so only the caller's deadline ends the attempts.
	"POOL.CREATE": {"DELETIONS", "0", math.MaxInt},
	"POOL.DELETE": {"VERSION", "0", 10},
	// If the epoch changes again, the ID belongs to a replacement of the worker that was meant.
	"POOL.EVICT": {"EPOCH", "0-0", 2},
}

// Send calls send with a command, which must be one of the three, until its result is final. send
// keeps that result, and returns a refusal's code and its detail "current", if any.
func Send(words []string, send func(words []string) (code, current string)) {
	c := conditions[words[0]]
	value := c.first
	for range c.attempts {
		code, current := send(slices.Concat(words, []string{c.option, value}))
		if code != "CONFLICT" || current == "" {
			return
		}
		value = current
	}
}
