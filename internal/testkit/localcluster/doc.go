// Package localcluster starts coordd nodes as processes on loopback, for tests and measurements
// that see coordd from outside. It is the one place that knows how a node is built, started,
// awaited and asked. Package test/compat/cluster adds redis-servers and a load balancer, and
// test/jepsen-lite/cluster adds faults.
package localcluster
