//go:build unix && !linux

package underlock

import (
	"errors"
	"syscall"
)

// adoptOrphans does nothing: only Linux lets a process adopt orphans.
func adoptOrphans() error { return nil }

// commandAttributes puts the command into a process group of its own. Only Linux lets a process die with its parent.
func commandAttributes(bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

var errNoList = errors.New("this system has no /proc to find descendant processes")

// members cannot be listed, so that only the process group counts.
func (f family) members() ([]member, error) { return nil, errNoList }

func (m member) signal(syscall.Signal) error { return nil }

func (m member) isAlive() bool { return false }

// classifySessions does nothing, because other sessions cannot be found.
func (f *family) classifySessions() {}

// isDying returns false, because only Linux tells that a process is about to end.
func isDying(int) bool { return false }
