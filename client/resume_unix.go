//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package client

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// lockSessionFile opens a file and locks it exclusively until it is closed or the process exits.
func lockSessionFile(path string) (*os.File, error) {
	const ownerOnly = 0o600
	// O_NONBLOCK keeps the call from blocking if path is a FIFO.
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|unix.O_NOFOLLOW|unix.O_NONBLOCK, ownerOnly)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = ErrSessionInUse
		}
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// checkSessionFile rejects a file that is not regular or that other users can access.
func checkSessionFile(file *os.File) error {
	const others = 0o077
	info, err := file.Stat()
	switch {
	case err != nil:
	case !info.Mode().IsRegular():
		err = fmt.Errorf("session file %s: not a regular file", file.Name())
	case info.Mode().Perm()&others != 0:
		err = fmt.Errorf("session file %s: other users can access the session's secret (mode %04o); "+
			"chmod 600 or remove it", file.Name(), info.Mode().Perm())
	}
	if err != nil {
		return errors.Join(err, file.Close())
	}
	return nil
}
