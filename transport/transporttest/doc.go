// Package transporttest serves one state machine, in memory and without Raft, behind the interface
// that the client ports need. Their tests use it where a cluster would only make them slow. Every
// command goes through the encoding of the log and Machine.Apply, in an entry of its own.
//
// It is an implementation detail of coordd, and may change in any release.
package transporttest
