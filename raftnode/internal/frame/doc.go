// Package frame encodes the requests that a node forwards to its leader, and the responses.
//
//	frame:    class | requests | for each: [delay] | commands | command…
//	delay:    clock | sent (ms) | age (ms) | queued (ms) | applied index | [stall]
//	stall:    age (ms) | paused (ms) | away (ms) | applied index
//	response: requests | for each: outcome | replies | reply…
//	part:     requests | for each: index | outcome | replies | reply…
//
// Counts are unsigned varints. A sender that sets AcceptsParts receives parts, the last of them as
// the response. An empty response means that the frame was not understood and nothing was done.
// Whatever else cannot be decoded has an unknown outcome, because the commands may have run.
//
// Nodes of every release exchange these formats, so they never change. Delays are present only
// with a flag in the first byte, which no node sets before machine version 14. A stall is present
// only with a flag in the clock, which no node sets before machine version 15.
package frame
