package beside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// controlInterval is the pause between control requests. It is longer than [Interval] because each
// request costs a disk sync.
const controlInterval = 25 * time.Millisecond

// controlBytes is the size of a request and of its reply.
const controlBytes = 128

// ServeControl appends each request to the file, syncs it and echoes the request. It returns when
// the context ends.
func ServeControl(ctx context.Context, listener net.Listener, path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("open the control's file: %w", err)
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() {
		_ = listener.Close() // unblocks Accept
	})()
	for {
		socket, err := listener.Accept()
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if err := echo(socket, file); err != nil {
			return err
		}
	}
}

func echo(socket net.Conn, file *os.File) error {
	defer socket.Close()
	request := make([]byte, controlBytes)
	for {
		if _, err := io.ReadFull(socket, request); err != nil {
			return nil // the client disconnected
		}
		if _, err := file.Write(request); err != nil {
			return err
		}
		if err := file.Sync(); err != nil {
			return err
		}
		if _, err := socket.Write(request); err != nil {
			return nil // the client disconnected
		}
	}
}

// Control measures the latency of a server run by [ServeControl].
type Control struct {
	address string

	mu      sync.Mutex
	samples []Sample
}

// NewControl returns a Control for the server at address.
func NewControl(address string) *Control { return &Control{address: address} }

// Run measures until the context ends or the server exits.
func (c *Control) Run(ctx context.Context) error {
	socket, err := net.DialTimeout("tcp", c.address, dialTimeout)
	if err != nil {
		return err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	request := make([]byte, controlBytes)
	for {
		s := Sample{At: time.Now()}
		_, err := socket.Write(request)
		if err == nil {
			_, err = io.ReadFull(socket, request)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return errors.Join(errors.New("lost the connection to the control server"), err)
		}
		s.Took = time.Since(s.At)
		c.mu.Lock()
		c.samples = append(c.samples, s)
		c.mu.Unlock()
		select {
		case <-time.After(controlInterval):
		case <-ctx.Done():
			return nil
		}
	}
}

// Samples returns the samples recorded since the previous call.
func (c *Control) Samples() []Sample {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.samples
	c.samples = nil
	return taken
}
