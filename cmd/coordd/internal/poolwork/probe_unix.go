//go:build unix

package poolwork

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// pipeProbe is a second descriptor for the reading end of a pipe.
type pipeProbe struct{ fd int }

func newPipeProbe(reader *os.File) (pipeProbe, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := unix.Dup(int(reader.Fd()))
	if err == nil {
		unix.CloseOnExec(fd)
	}
	return pipeProbe{fd}, os.NewSyscallError("dup", err)
}

func (p pipeProbe) hasUnread() bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLIN}}, 0)
	return ready > 0 || errors.Is(err, unix.EINTR)
}

func (p pipeProbe) close() { _ = unix.Close(p.fd) } // it was never written to
