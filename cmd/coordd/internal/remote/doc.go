// Package remote holds what the subcommands that talk to a cluster share: the connection flags,
// --json, and the exit codes of failed requests.
package remote
