// Package pause detects that this process has not run for a while, and tells when input arrived.
//
// The kernel accepts connections and input for a paused process. Input that is found after a pause
// therefore dates from the start of that pause, except that the last request in a socket dates from
// its packet if the kernel reports that time. All other input dates from when it is read.
//
// Times are readings of the clock of one Monitor.
package pause
