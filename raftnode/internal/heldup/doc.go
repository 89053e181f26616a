// Package heldup finds the Redis writes that reach the leader so late that their client may have
// repeated them elsewhere. The sender of a request measures its delay, and the leader wraps the
// writes of a late one in command.Late.
//
// Each rule of command.Late has its own measure. The rule for grants applies after a delay of a
// second (tracker.go), and the rule for writes after a stall of an election timeout (stalls.go).
//
// docs/decisions/0017-held-up-commands.md has the rules and their reasons.
package heldup
