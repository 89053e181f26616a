// Package testsize keeps "go test ./..." quick. Without further settings, slow tests are skipped,
// expensive tables are sampled, and randomized tests run few repetitions.
//
// COORDD_TEST_ALL_CASES=1 runs the slow tests and whole tables, and so does the flag -run.
// COORDD_TEST_FULL=1 also selects the full numbers of repetitions.
package testsize
