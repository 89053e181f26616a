package precise

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Timer lets one goroutine sleep. Its methods must not be called concurrently.
type Timer struct {
	fd   int
	file *os.File // reads fd through the runtime's poller, so that sleeping occupies no thread
}

// NewTimer returns a timer, which holds a file descriptor until Close.
func NewTimer() (*Timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &Timer{fd: fd, file: os.NewFile(uintptr(fd), "timerfd")}, nil
}

// SleepUntil returns as soon as possible after the deadline.
func (t *Timer) SleepUntil(deadline time.Time) error {
	left := time.Until(deadline)
	if left <= 0 {
		return nil
	}
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}
	if err := unix.TimerfdSettime(t.fd, 0, &spec, nil); err != nil {
		return os.NewSyscallError("timerfd_settime", err)
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}

// Close releases the timer.
func (t *Timer) Close() { _ = t.file.Close() }
