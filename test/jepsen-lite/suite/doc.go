// Package suite is which runs belong together, and the ledger of those that were made.
//
// A ledger is a file of JSON lines to which each run adds one, so that an interrupted suite can be
// continued.
package suite
