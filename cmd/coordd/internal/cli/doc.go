// Package cli holds what the subcommands of coordd share: the process environment, exit codes and
// logging flags.
package cli
