// Package monitoring tests the alerts and the dashboard in deploy/monitoring against a real cluster
// and a real Prometheus:
//
//	go test ./test/monitoring -prometheus
//
// Each alert must fire after its cause and not on a healthy cluster, and each dashboard query must
// return samples. To save time, minutes in the rules are replaced by seconds.
package monitoring
