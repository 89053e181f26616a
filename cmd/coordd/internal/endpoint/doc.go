// Package endpoint talks to the Redis ports of a cluster: it chooses a node that can serve,
// authenticates, and exchanges one command at a time. It is for the command line; programs use
// package client, which has sessions and retries.
package endpoint
