package main

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// generatorNiceness keeps the load's clients from taking CPU from the nodes. In production they
// would run on other machines.
const generatorNiceness = 10

// lowerPriority renices every thread of this process. New threads inherit the value.
func lowerPriority() error {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		if err != nil {
			return err
		}
		if err := syscall.Setpriority(syscall.PRIO_PROCESS, id, generatorNiceness); err != nil &&
			err != syscall.ESRCH {
			return fmt.Errorf("lower the priority of thread %d: %w", id, err)
		}
	}
	return nil
}
