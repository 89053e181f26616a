// Command earlywarning measures how quickly gossip reports that a node joined, left or died.
//
//	go run -C bench ./earlywarning --trials 10
//
// It builds coordd, starts nodes with encrypted gossip, and runs `coordd members --watch --json`
// against the first node. It then lets a new node join and leave, stops one voter gracefully, and
// kills another with SIGKILL. Each time runs from starting or signalling the process until the
// watch prints its line. The command prints the minimum, median and maximum for each event, and
// exits with status 1 if one exceeds its limit.
package main
