// Package judge decides whether a cluster passed a load. It compares the measurements with the
// limits in limits.go and reports each violation. It runs and measures nothing itself.
package judge
