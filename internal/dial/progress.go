package dial

import (
	"context"
	"slices"
	"sync"
	"syscall"
)

// progress has the sockets that Target.Dial has opened for one attempt. In a process that is short
// of CPU, timers run long before goroutines that wait for the network. Only the kernel can then
// tell whether an address is silent, and needless connections would add to the load.
type progress struct {
	mu      sync.Mutex
	sockets []syscall.RawConn
}

type progressKey struct{}

// observe returns a context whose sockets are added to p.
func (p *progress) observe(ctx context.Context) context.Context {
	return context.WithValue(ctx, progressKey{}, p)
}

// noteSocket is a net.Dialer's ControlContext.
func noteSocket(ctx context.Context, _, _ string, socket syscall.RawConn) error {
	if p, ok := ctx.Value(progressKey{}).(*progress); ok {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.sockets = append(p.sockets, socket)
	}
	return nil
}

// accepted reports whether the kernel has established one of the connections.
func (p *progress) accepted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.sockets, isConnected)
}
