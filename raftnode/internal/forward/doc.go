// Package forward sends requests to the leader, which may be this node, and retries them until
// their outcome is known.
//
// A command takes effect at most once. It gets a number in the node's session when it is first
// sent, the cluster stores its reply under that number, and every retry uses the same number. If
// the session is lost, a command that may have been proposed ends as unknown and is never
// renumbered.
package forward
