//go:build unix

package underlock

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// checkStoppable refuses a set-user-ID program of another user, unless user is root. Such a program
// can change its real user ID, as sudo does, and then accepts no signal from this process.
func checkStoppable(job Job, user int) error {
	info, err := os.Stat(job.Path)
	if err != nil {
		return &StartError{job.Path, err}
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || info.Mode()&fs.ModeSetuid == 0 || user == 0 || int(stat.Uid) == user ||
		job.Schedule.OnLost == Ignore {
		return nil
	}
	return &StartError{job.Path, fmt.Errorf("it is set-user-ID, so coordd could not stop it if %v "+
		"were lost. Run coordd itself as the other user: write sudo coordd … -- COMMAND, not "+
		"coordd … -- sudo COMMAND", job.Subject)}
}
