// Package holders is the client process that measures availability. Unlike the workloads, its
// clients have default settings. Each keeps one lock, and releases or abandons many others.
//
// This package is also compiled in the sources of releases since 0.5, so that it runs with their
// client. It may use only what those have.
package holders
