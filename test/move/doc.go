// Package move tests "coordd move" and "coordd proxy" from outside, with a real redis-server that
// is restricted like ElastiCache. It also types the procedure of docs/moving.md.
//
// "go test ./test/move -run TestFigures -figures -v" measures the pause of a switch and the cost of
// the proxy. Faults are injected by "go run ./test/jepsen-lite move".
package move
