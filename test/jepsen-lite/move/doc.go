// Package move switches locks between a redis-server and coordd, back and forth, while clients use
// them through proxies and while faults are injected. "jepsen-lite move" runs it.
//
// Each round makes one switch under one fault (faults.go). The clients run in this process and
// share its monotonic clock, so they check their replies as they get them (clients.go):
//
//   - No lock has two holders, and no lease is shorter than its holder counts on.
//   - No counter falls or repeats a value.
//   - A connection's commands take effect in order, across both services.
//   - A subscriber that stays connected gets every message.
//   - The cache returns what was written.
//
// bugs.go lists planted bugs that these checks must find.
package move
