// Package traffic provides the building blocks of a load: connections that pipeline commands, check
// every reply, and record refused, missing and wrong replies.
//
// A load runs in its own process, so that its goroutines do not delay the probes. [Serve]
// implements that process, which exchanges lines with its parent:
//
//	generator: {"ready":true}      the setup is complete
//	parent:    go                  start the load
//	parent:    killed 2            the parent is about to kill node 2
//	generator: {"heard":true}      the kill is acknowledged
//	generator: {"report":{…}}      the load has finished
package traffic
