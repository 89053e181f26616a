// Package rule is the table of planted bugs. Most take out a rule that stands against a numbered
// safety case of a lock service or an invariant of worker pools, and one test must fail then. The
// others, in clusters.go, are for whole clusters to find.
//
// A bug replaces code in one declaration, found by the declaration's name and the code's tokens:
// formatting, comments, moves to another file and renames change nothing. If that code is
// rewritten, the bug must be too; the test of this package says which.
package rule
