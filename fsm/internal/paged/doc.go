// Package paged is a copy-on-write B+ tree of encoded rows.
//
// A leaf keeps its rows in one byte slice, so the garbage collector sees two objects for up to 60
// rows. The slice is only appended to. When it is full, the leaf copies its live rows to a new one.
// The bytes of a row therefore never change, and callers may keep references to them.
//
// The tree does not know keys. It orders rows by a 96-bit prefix that the caller derives from the
// key, and asks the caller to compare only rows with equal prefixes. Branches count the rows
// below them, so a row is also found by its rank.
package paged
