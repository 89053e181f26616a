// Package pause detects that this process has not run for a while, and tells when input arrived.
//
// The kernel accepts connections and input for a paused process. Input that is found after a pause
// therefore dates from the start of that pause, and all other input from the time when it is read.
// Times are readings of the clock of one Monitor.
package pause
