// Package socket reads and writes TCP connections without telling Go's scheduler of each call.
// It is an implementation detail of coordd, and is public only for compatibility.
//
// Go treats every read and write as a system call that may block. It wakes its monitor thread,
// which then polls every 20 µs and hands the processor to another thread. A socket of package net
// never blocks in the kernel, so on a node that is often idle all of this is waste.
package socket
