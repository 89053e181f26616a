// Package scripts compiles and caches Lua scripts on one node. It also recognizes the usual lock
// scripts, which can be proposed as one native op that is smaller and faster than a program.
//
// Invariant: a fast path has the same reply and the same effect on the state as its script. Where
// the two could differ, the script runs.
package scripts
