package main

import (
	"fmt"
	"os"
)

// cpuTicks is the time of all processors of the machine, in the unit of /proc/stat.
type cpuTicks struct{ busy, total int64 }

func readCPUTicks() (cpuTicks, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return cpuTicks{}, err
	}
	return parseCPUTicks(string(stat))
}

func parseCPUTicks(stat string) (cpuTicks, error) {
	var user, nice, kernel, idle, ioWait, irq, softIRQ, steal int64
	if _, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d %d %d %d",
		&user, &nice, &kernel, &idle, &ioWait, &irq, &softIRQ, &steal); err != nil {
		return cpuTicks{}, fmt.Errorf("parse /proc/stat: %w", err)
	}
	busy := user + nice + kernel + irq + softIRQ + steal
	return cpuTicks{busy, busy + idle + ioWait}, nil
}

// ticksDuring returns how the processors spent their time while run ran.
func ticksDuring(run func() error) (cpuTicks, error) {
	before, err := readCPUTicks()
	if err != nil {
		return before, err
	}
	if err := run(); err != nil {
		return cpuTicks{}, err
	}
	after, err := readCPUTicks()
	return cpuTicks{after.busy - before.busy, after.total - before.total}, err
}

// saturated reports whether latencies say more about this machine than about the delays.
func (t cpuTicks) saturated() bool { return t.busy*100 > t.total*80 }

const (
	saturatedMark = "†"
	saturatedNote = saturatedMark +
		" The processors were over 80 % busy, so dedicated servers would be faster.\n"
)
