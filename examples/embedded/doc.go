// Command embedded is a service that includes its own coordd node. Three copies of it form a
// cluster, elect a leader and share a worker pool. It takes the flags of coordd serve, and
// docs/embedding.md shows how to run it.
//
// If the node has users, the service logs in with COORDD_USER and COORDD_PASSWORD.
package main
