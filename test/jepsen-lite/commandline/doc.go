// Package commandline holds what the harness's commands share: flag parsing, the final verdict
// line, and exit codes.
package commandline
