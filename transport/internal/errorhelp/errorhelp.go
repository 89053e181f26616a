// Package errorhelp adds to some errors of the state machine what the client should do, in the
// terms of its port. The original texts cannot change, because snapshots contain them.
package errorhelp

import (
	"bytes"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// remedy is the advice for the errors with a code whose text has an ending. It is appended, because
// released clients recognize the original text.
type remedy struct {
	code        command.Code
	ending      string
	redis, http string
}

const splitRequest = "; effort counts the elements and bytes that a request processes, " +
	"so split the request into smaller ones"

const (
	waiterForRedis = ": send the waiter field of your grant instead of the token"
	waiterForHTTP  = `: put the "waiter" of your grant into "hold"`
)

var remedies = []remedy{
	{
		code: command.CodeLimit, ending: "move the low-water mark",
		redis: " by sending LOW with the number up to which all your requests have been " +
			"answered; waiting does not help",
		http: ` by sending "low" with the number up to which all your requests have been ` +
			"answered; waiting does not help",
	},
	{
		code: command.CodeNotHeld, ending: "its grant ended, or its wait did",
		redis: "; acquire the lock again, with a new REQUEST number if you use one",
		http:  `; acquire the lock again, with a new "request" number if you use one`,
	},
	{
		code: command.CodeGeneric, ending: "name the acquire (its waiter id) or the owner",
		redis: waiterForRedis, http: waiterForHTTP,
	},
	{
		code: command.CodeGeneric, ending: "so it does not identify your hold",
		redis: waiterForRedis, http: waiterForHTTP,
	},
	{
		code: command.CodeLimit, ending: "the limit is an effort of 250000000; nothing was done",
		redis: splitRequest, http: splitRequest,
	},
}

// ForRedis returns the text of an error reply for the Redis port.
func ForRedis(reply command.Reply) []byte {
	for _, r := range remedies {
		if r.code == reply.Code && bytes.HasSuffix(reply.Text, []byte(r.ending)) {
			return append(slices.Clip(reply.Text), r.redis...)
		}
	}
	return reply.Text
}

// ForHTTP returns the text of an error reply for the HTTP port. The reply may have come through a
// Redis port.
func ForHTTP(reply command.Reply) []byte {
	for _, r := range remedies {
		text := bytes.TrimSuffix(reply.Text, []byte(r.redis))
		if r.code == reply.Code && bytes.HasSuffix(text, []byte(r.ending)) {
			return append(slices.Clip(text), r.http...)
		}
	}
	return reply.Text
}
