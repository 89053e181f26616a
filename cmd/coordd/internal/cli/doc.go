// Package cli holds what the subcommands of coordd share: the process environment, exit codes,
// logging flags and build information.
package cli
