package workload

import (
	"os/exec"
	"syscall"
)

// endWithParent makes the kernel kill a child when its client process is killed.
func endWithParent(child *exec.Cmd) {
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
