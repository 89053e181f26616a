// Package resources determines how much memory and how many file descriptors the process may use,
// divides them among the parts of a node, and tunes the garbage collector.
package resources
