// Package heldup finds the Redis writes that reach the leader so late that their client may have
// repeated them elsewhere. The sender of a request measures its delay, and the leader wraps the
// writes of a late one in command.HeldUp.
//
// docs/decisions/0017-held-up-commands.md has the rules and their reasons.
package heldup
