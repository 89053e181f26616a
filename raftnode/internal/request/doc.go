// Package request defines what travels from a client connection to the log, and what comes back.
//
// The commands of a request run in order. Each has one profile, which is computed once per node.
// The slices of a request are shared between goroutines, and are never modified.
package request
