// Package standin is a fake Redis server that injects one kind of fault. Tests use it to show that
// the loads and the probes detect faults.
package standin
