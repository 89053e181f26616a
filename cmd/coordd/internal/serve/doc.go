// Package serve implements the subcommands that run nodes: serve, dev and config.
//
// The server is package embedded. This package adds what belongs to the process: the command line
// and environment, signals, the garbage collector's settings, output and exit codes.
package serve
