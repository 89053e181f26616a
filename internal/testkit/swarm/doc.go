// Package swarm generates requests for swarm testing. A seed selects a random subset of the
// commands, options, sizes and ways to combine commands. Leaving most features out makes the
// remaining ones meet often, and lets collections and queues grow.
//
// TestSwarm in package fsm applies the requests to state machines, and test/swarm sends them to a
// cluster of processes.
package swarm
