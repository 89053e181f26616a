// Command opentelemetry reports a program's locks in its metrics and traces: wait times, failed
// acquires and lost locks. Copy telemetry.go into your program. This example prints to standard
// output; a real program uses its existing exporters.
//
//	go run -C examples/opentelemetry .
package main
