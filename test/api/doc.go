// Command api checks that programs written against a release of coordd still compile:
//
//	go run -C test/api .
//
// It compares the exported names of all public packages with those of each released commit, and
// fails for a change that golang.org/x/exp/apidiff calls incompatible. It also fails for a public
// package that policy.go does not list, since everything that such a package exports must stay.
// The packages below test and spec are tools of the project, and are not compared.
//
// It needs the released commits in the Git history. It is a module of its own, so that apidiff is
// no dependency of coordd.
package main
