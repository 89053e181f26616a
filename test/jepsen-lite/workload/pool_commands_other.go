//go:build !linux

package workload

import "os/exec"

// endWithParent does nothing here. The command ends when it cannot write its history any more.
func endWithParent(*exec.Cmd) {}
