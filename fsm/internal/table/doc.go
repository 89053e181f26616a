// Package table stores the state of the machine in ordered tables that can be copied in constant
// time. A Flat stores encoded rows in pages, and a Map points to decoded rows.
//
// The tables of one state share a Journal, which hashes their rows and can undo their changes. One
// goroutine uses the tables and the journal. Any other goroutine reads through a FlatReader or a
// MapReader of its own View, which can change neither a table nor its caches.
//
// Every lookup, visited row and write is reported to the Meter of the view.
package table
