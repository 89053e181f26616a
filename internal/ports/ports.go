// Package ports binds addresses, with errors that name the flag that selects another one.
package ports

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"

	"github.com/coordd/coordd/internal/freeport"
)

// Listen binds a TCP address. Its error names the port and the flag that changes it.
func Listen(flagName, address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, Error(flagName, address, err)
	}
	return listener, nil
}

// Probe checks that an address can be bound later, with TCP and optionally UDP. It does not reserve
// the port; if that is taken in between, the later bind reports it.
func Probe(flagName, address string, udp bool) error {
	if err := freeport.Probe(address, udp); err != nil {
		return Error(flagName, address, err)
	}
	return nil
}

// Error explains why an address cannot be bound.
func Error(flagName, address string, err error) error {
	host, port, splitErr := net.SplitHostPort(address)
	if splitErr != nil {
		host, port = address, "?"
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		err = fmt.Errorf("port %s on %s is in use by another process; stop that one, or choose another "+
			"port with %s", port, host, flagName)
	case errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("this user may not listen on port %s; choose a port above 1023 with %s", port,
			flagName)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		err = fmt.Errorf("%s is not an address of this machine; choose one with %s", host, flagName)
	default:
		err = fmt.Errorf("cannot listen on %s (%s): %w", address, flagName, err)
	}
	return err
}
