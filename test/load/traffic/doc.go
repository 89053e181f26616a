// Package traffic is what loads are written with: connections to the nodes of a cluster that
// pipeline commands, check every answer, and note what was refused, missing or wrong.
//
// A load runs in a process of its own, so that the client whose waits are measured beside it does
// not wait for the load's goroutines. [Serve] is that process; it and its parent speak lines:
//
//	generator: {"ready":true}      everything is prepared
//	parent:    go                  the load begins
//	parent:    killed 2            the parent is about to kill the node with that index
//	generator: {"heard":true}      it may
//	generator: {"report":{…}}      the load is over
package traffic
