package freeport

import (
	"errors"
	"net"
	"runtime"
	"syscall"
	"time"
)

// A closed socket can keep its address briefly, because a starting child process has a copy of it
// or the network poller still uses it.
const (
	probes     = 20
	probePause = 5 * time.Millisecond
)

// Probe checks that an address can be bound for TCP and, if udp is set, for UDP. It leaves nothing
// bound. Errors come from package net; an address in use is reported after 100 ms of retries.
func Probe(address string, udp bool) error {
	err := bind(address, udp)
	for range probes {
		if !errors.Is(err, syscall.EADDRINUSE) {
			return err
		}
		time.Sleep(probePause)
		err = bind(address, udp)
	}
	return err
}

// bind binds an address and releases it. On Linux it holds ForkLock, so that no child process
// inherits the sockets. On other systems package net takes that lock itself, and it is not
// reentrant.
func bind(address string, udp bool) error {
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	// The listener was never used, so an error from Close does not matter.
	_ = listener.Close()
	if !udp {
		return nil
	}
	packets, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	_ = packets.Close()
	return nil
}
