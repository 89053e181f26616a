// Package loads defines the loads that test/load runs. [All] lists them, and each file covers one
// feature.
//
// Every load is bounded in size and time, and checks every reply: a counter includes every
// acknowledged INCR, a lock has one owner, and replies are complete and in order. Killing the
// leader loses some replies, so the checks allow for commands with an unknown outcome.
package loads
