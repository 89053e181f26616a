// Package precise sleeps for fractions of a millisecond. On Linux, the timers of an idle Go
// process fire up to a millisecond late, which is as long as a round trip between two zones.
package precise
