// Package proxy implements "coordd proxy". It sends requests on the names of a move to the service
// that the move's record names, and everything else to Redis.
//
// Each client has one goroutine that reads and routes its requests (connection.go, route.go), and
// one for each upstream connection that passes replies back (upstream.go). Requests on moved names
// need the proxy's permit (admit.go, permit.go, keeper.go). While Redis is down, a stand-in takes
// the place of its connections (redis.go, standin.go). See ../DESIGN.md.
package proxy
