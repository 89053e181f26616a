// Package testsize chooses how often tests repeat. By default they run few repetitions, so that
// "go test ./..." is quick. CI sets COORDD_TEST_FULL=1 and runs the full counts.
package testsize

import "os"

// Full reports whether the full repetition counts were requested.
func Full() bool { return os.Getenv("COORDD_TEST_FULL") == "1" }

// Pick returns full if the full repetition counts were requested, and quick otherwise.
func Pick[T any](quick, full T) T {
	if Full() {
		return full
	}
	return quick
}
