// Command api checks that Go programs for the last release still work:
//
//	go run -C test/api .
//	go run -C test/api . -programs
//
// The first form compares the packages for users with those of the last release, and fails on each
// change that golang.org/x/exp/apidiff reports as incompatible. It also fails on a new package that
// is not internal. The second form runs that release's Examples and sample programs against the
// working tree.
//
// The file breaks.txt lists the intended exceptions, each with its upgrade step.
//
// The command needs the Git history. It is a separate module, so that coordd does not depend on
// apidiff.
package main
