// Package conn has the Go client's connections. A [Conn] pipelines the calls of many goroutines
// over one socket. A [Manager] opens connections, keeps them to one cluster, and moves the shared
// one to the leader or away from a silent node.
//
// The package knows no session, lock or pool, and repeats no request. ../../DESIGN.md has the rules
// for leaving a node.
package conn
