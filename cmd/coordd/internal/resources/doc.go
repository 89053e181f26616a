// Package resources finds out how much memory and how many file descriptors the process may use,
// and divides them among the parts of a node.
package resources
