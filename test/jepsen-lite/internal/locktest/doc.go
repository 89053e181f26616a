// Package locktest runs a user's program as the workers of a fault test, against coordd, a Redis
// primary with replicas, and five independent Redis servers. docs/test-your-locks.md describes the
// protocol.
//
// A worker waits for an answer to each line that it prints. The order in which the harness handles
// the lines of all workers is therefore an order in which they happened, however busy the machine
// is, and a fault can begin while a worker is certainly between "begin" and "end".
//
// The workers reach the servers through a proxy that records their commands. The record explains an
// overlap, and shows the steps of the cycle at which workers are paused and killed.
package locktest
