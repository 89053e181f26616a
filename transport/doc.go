// Package transport is how requests and bytes travel between the world and a node.
//
// It declares what clients need from a node ([Node]) and what operators need ([Admin]), so that the
// ports know nothing of Raft, and a test can put one machine in memory behind them. It also has the
// one table of errors ([Outcomes]): for each code of package fsm/command, whether the outcome is
// definite, the HTTP status, and how to retry. The ports, the client's retry loop, the
// documentation and the test harness all read that table.
//
// Below it: peer (the port between nodes), resp (the Redis port) with resp/wire (the codec), and
// httpapi (health, metrics, JSON). Both client ports run native commands through internal/native.
package transport
