package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"syscall"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/raftnode"
)

const (
	// resolveInterval is the delay between attempts to resolve a listening address.
	resolveInterval = time.Second
	// resolveLogEvery is the number of attempts per log line.
	resolveLogEvery = 60
)

// awaitNames waits until the host names of the listening addresses resolve, because DNS records may
// appear after the process starts. It returns false if ctx ends first.
func (f *serveFlags) awaitNames(ctx context.Context, logger *slog.Logger) (ok bool) {
	for _, port := range f.ports(access{}) {
		host, _, err := net.SplitHostPort(port.listen)
		if err != nil || host == "" {
			continue // off, or a wildcard address
		}
		for tries := 0; ; tries++ {
			_, err = net.DefaultResolver.LookupHost(ctx, host)
			if _, unknown := errors.AsType[*net.DNSError](err); !unknown {
				break // binding reports any other error
			}
			if ctx.Err() != nil {
				return false
			}
			if tries%resolveLogEvery == 0 {
				logger.Warn("the name of this node does not resolve yet; retrying",
					"name", host, "flag", port.flag(), "error", err)
			}
			cli.Sleep(ctx, resolveInterval)
		}
	}
	return true
}

// listen binds a TCP address. Its error names the port and the flag that changes it.
func listen(flagName, address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, portError(flagName, address, err)
	}
	return listener, nil
}

// probe checks that an address can be bound later, with TCP and optionally UDP. It does not reserve
// the port; if that is taken in between, the later bind reports it.
func probe(flagName, address string, udp bool) error {
	if err := freeport.Probe(address, udp); err != nil {
		return portError(flagName, address, err)
	}
	return nil
}

// portError explains why an address cannot be bound.
func portError(flagName, address string, err error) error {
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
	return cli.Fail(cli.ExitCannotCreate, err)
}

// resolvePortZero replaces port 0 with a free loopback port. Peer and gossip ports must be known
// before they are bound, because every node of a new cluster lists the others.
func resolvePortZero(address string) (string, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil || port != "0" {
		return address, err
	}
	return freeport.Address()
}

// openError adds an exit code to an error of raftnode.Open and, for a port conflict, the flag that
// changes the port.
func openError(config raftnode.Config, err error) error {
	var op *net.OpError
	if errors.As(err, &op) && errors.Is(err, syscall.EADDRINUSE) && op.Addr != nil {
		if op.Addr.String() == config.GossipAddress {
			return portError("--gossip-addr", config.GossipAddress, err)
		}
		return portError("--peer-addr", config.PeerAddress, err)
	}
	return cli.Fail(cli.ExitCannotCreate, err)
}
