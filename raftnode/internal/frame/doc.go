// Package frame encodes the requests that a node forwards to its leader, and the responses.
//
//	frame:    class | requests | for each: [delay] | commands | command…
//	delay:    clock | sent (ms) | age (ms) | queued (ms) | applied index | [stall]
//	stall:    age (ms) | paused (ms) | away (ms) | applied index
//	part:     requests | for each: index | outcome | replies | reply…
//
// Counts are unsigned varints. The sender sets AcceptsParts and receives parts, the last of them as
// the response. An empty response means that the frame was not understood. A result that is missing
// or cannot be decoded has an unknown outcome, because the commands may have run.
//
// Nodes of consecutive releases exchange these formats. Delays are present only with a flag in the
// first byte, and a stall only with a flag in the clock.
package frame
