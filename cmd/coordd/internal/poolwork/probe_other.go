//go:build !unix

package poolwork

import (
	"errors"
	"os"
)

// pipeProbe needs Unix, as does running a command under a lock.
type pipeProbe struct{}

func newPipeProbe(*os.File) (pipeProbe, error) { return pipeProbe{}, errors.ErrUnsupported }

func (pipeProbe) hasUnread() bool { return false }

func (pipeProbe) close() {}
