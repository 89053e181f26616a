// Package admin implements the subcommands for operators: status, members, transfer, upgrade,
// users, backup and cert.
package admin
