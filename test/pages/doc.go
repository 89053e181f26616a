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
// A page that takes locks then runs again while a rival holds them (rival_linux.go). Each example
// must wait or stop, and the rival must keep its locks.
//
// On Linux, the config files of the pages on deployment and security are also tried, on simulated
// machines (scenarios.go). That needs ip, unshare, curl, jq, nginx and haproxy.
package main
