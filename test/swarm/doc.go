// Package swarm sends the requests of the swarm test to three coordd processes:
//
//	go test -tags integration ./test/swarm -timeout 0 -swarm.first 0 -swarm.time 10m
package swarm
