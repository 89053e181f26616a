// Package testkit and the packages below it hold what tests, fault campaigns and benchmarks share.
// The product does not import them.
package testkit
