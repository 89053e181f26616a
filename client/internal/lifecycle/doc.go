// Package lifecycle decides whether a session and its locks are still held, and what the client
// sends when they end. client/DESIGN.md has the table of its states and events.
//
// It has no I/O, goroutines or clock, and is not safe for concurrent use. The caller reports events
// and acts on the results. Parameters named now or sent are times on the client's clock. Times on
// the cluster's clock are in milliseconds, and their names end in Ms.
package lifecycle
