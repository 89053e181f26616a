// Package tidy checks the rules of this repository that no standard linter knows. The checks run as
// tests:
//
//   - arrows: which package may import which
//   - purity: fsm and ring use no clock, randomness, goroutine, I/O, map iteration or fusable
//     floating-point arithmetic, because replicas must not differ
//   - links: every relative link in the documentation has a target
//   - steps: some step of .ci/run reaches every test, build tag and flag that enables tests,
//     the default steps reach all tests of "go test ./...", and the tests that a step names exist
//
// Each check has a directory in testdata with a tree that breaks its rule, and the expected
// findings. The suffix ".txt" hides those files from the go command and from the checks.
package tidy
