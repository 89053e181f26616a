// Command standin replaces redis-server for tests that start their own. Like "redis-server -", it
// reads its configuration from standard input. It serves a single-node coordd on the configured
// port and Unix socket until it gets SIGTERM or its parent exits.
package main
