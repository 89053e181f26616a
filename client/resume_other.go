//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd || windows)

package client

import (
	"errors"
	"os"
)

// lockSessionFile always fails: this system has no file lock that is released when a process exits.
func lockSessionFile(string) (*os.File, error) {
	return nil, errors.New("file locking is not supported on this system; store " +
		"Session.Credentials elsewhere and use AdoptSession")
}

func checkSessionFile(*os.File) error { return nil }
