// Package beside measures the effect of a load on unrelated clients. A [Client] is a probe that
// acquires and releases its own lock, or renews its own session.
//
// An overloaded machine delays every program, whatever the nodes do. [Control] measures that delay
// with a minimal server in a separate process, which syncs each request to disk before it replies.
package beside
