// Command pages runs the shell commands in the README and all other documentation pages, in order,
// and compares their output with what the page shows.
//
//	go run ./test/pages                       # all pages
//	go run ./test/pages README.md docs/cli.md
//
// Each page gets a clean copy of the repository, an empty home directory, and a PATH with Go and
// the system's programs. The README must build coordd itself. The other pages use that binary and a
// fresh "coordd dev". On Linux everything runs in a new network namespace, so that the default
// ports are free. The exit status is 1 if a page is wrong.
//
// On Linux, the config files of the pages on deployment and security are also tried, on simulated
// machines (scenarios.go). That needs ip, unshare, curl and haproxy. The commands that stand in the
// sentences of the documentation are typed in inline.md, which also needs redis-server, zsh and
// fish.
//
//	go run ./test/pages -go
//
// runs the "go run" and "go test" commands that check guarantees and measure figures. long.go lists
// those that are shortened.
//
//	go run ./test/pages -long .          # all of them, in about two hours on two cores
//	go run ./test/pages -long 'bench'    # those that match a regular expression
//
// runs those as printed and shows their output. It needs an idle machine. Some of them rewrite
// their tables and pictures in docs; "make reference" then copies the figures into the README.
//
// The tests of this package check that a default step of .ci/run runs every code block and every
// inline command. This lists each with its step:
//
//	go test -v -run IsRun ./test/pages
package main
