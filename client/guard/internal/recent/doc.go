// Package recent lets a writer determine whether its write was applied when the reply was lost.
// Each write to a guarded object adds a unique mark. The object stores a write count and the most
// recent marks, in order. If another mark is at a write's position, the write was not applied. If
// the position has been dropped from the list, the outcome is unknown.
package recent
