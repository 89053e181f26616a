//go:build !linux && !darwin && !windows

package resources

func systemMemory() []Memory { return nil }
