// Package overload tests real Go clients against real nodes near and above the cluster's capacity.
// The tests run in simulated time, in which only syncs, links and the apply loop take any.
package overload
