//go:build !linux

package volume

import (
	"errors"
	"os/exec"
)

// Check fails on these systems, so Create calls none of these functions.

func childCommand() *exec.Cmd { return &exec.Cmd{Err: errors.ErrUnsupported} }
func serve(string) error      { return errors.ErrUnsupported }
func remove(string) error     { return errors.ErrUnsupported }
