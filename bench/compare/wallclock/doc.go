// Package wallclock shifts the wall clock of a single C program. It compiles a small library on
// demand, which is loaded with LD_PRELOAD and intercepts calls for the time of day. The system
// clock and monotonic clocks are unaffected.
//
// It needs Linux and a C compiler, and works for programs that get the time from libc, such as
// redis-server. Go programs bypass libc, so coordd nodes are instead built with the failpoints tag
// and shift their clocks on command.
//
// It does not use libfaketime, which recurses endlessly in Debian's redis-server: the allocator
// reads the time before the library is initialized, and looking up the libc function allocates.
package wallclock
