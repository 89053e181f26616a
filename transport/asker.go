package transport

import "context"

// Asker is a Node that lets a server query the corresponding servers on all cluster members.
type Asker interface {
	// Answer sets the handler for queries from other members. The handler may be called from any
	// goroutine and must not block.
	Answer(answer func(question []byte) []byte)
	// Ask sends a query to every member, including this node, and returns the responses. Members that
	// are cut off (see Connector) contribute none. It returns an
	// *Error if another member does not respond within several seconds.
	Ask(ctx context.Context, question []byte) (answers [][]byte, err error)
}
