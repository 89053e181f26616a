//go:build !linux

package main

import "syscall"

// generatorNiceness keeps the load's clients from taking CPU from the nodes.
const generatorNiceness = 10

// lowerPriority renices this process.
func lowerPriority() error {
	return syscall.Setpriority(syscall.PRIO_PROCESS, 0, generatorNiceness)
}
