// Package testsize chooses how often tests repeat. By default they run few repetitions, so that
// "go test ./..." is quick. CI sets COORDD_TEST_FULL=1 and runs the full counts.
package testsize
