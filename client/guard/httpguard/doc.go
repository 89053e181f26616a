// Package httpguard refuses stale tokens at an HTTP server: as a middleware before a handler, or as a reverse proxy before a server that knows nothing of tokens.
//
// A client sends its lock and token with every request, also with reads:
//
//	Fencing-Lock: nightly-report
//	Fencing-Token: 34
//
// and gets 412 with a problem body when a newer token of this lock was seen. [SetHeaders] sets both.
//
//	marks, err := httpguard.OpenFile("marks")
//	guarded, err := httpguard.New(marks, httpguard.Options{Lock: httpguard.Fixed("nightly-report")})
//	http.ListenAndServe(address, guarded.Wrap(handler))
//
// # What is promised
//
// Comparing tokens when a request arrives is not enough, because a write of an older holder may
// still be running. So a request with a newer token shuts out older ones at once, and waits until
// their writes have been answered. Writes are therefore ordered by token, if each is over when its
// handler returns.
//
// A newer token does not wait for older reads, so a holder that stops during a download blocks no
// successor. Reads are GET, HEAD and OPTIONS requests; [Options.Writes] names those that write.
//
// A proxy waits until its upstream has finished the response or closed the connection. It cannot
// see work that continues after that, or after the proxy itself has died. To order such work too,
// wrap the handler itself, or have the upstream keep the mark in its database.
//
// # Where marks are kept
//
// In a file ([OpenFile]) if one process guards the resource, in a database ([SQL]) if several do. In memory ([NewMemory]) they are forgotten with the process: after a restart a
// stale token is let in until its successor is seen. That is for tests, and for handlers whose state goes with the process too.
package httpguard
