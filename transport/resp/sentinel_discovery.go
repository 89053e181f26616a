package resp

import (
	"slices"

	"github.com/coordd/coordd/fsm"
)

// Sentinels usually have no password, so their clients send the password only to the master. Here
// one port is both. A connection that has not authenticated may therefore do what it takes to find
// the master, all of which this node answers from its own status.

// Limits of the subscriptions of a connection that has not authenticated.
const (
	maxDiscoverySubscriptions = 64
	maxDiscoveryPatternBytes  = 64
)

// sentinelEvents are the channels of Sentinel. Only switchChannel has messages here, but clients
// subscribe to several in one command. node-redis and Lettuce ask for some without their sign.
var sentinelEvents = []string{
	switchChannel, "+reset-master", "+reboot", "+monitor", "-monitor", "+set",
	"+sdown", "-sdown", "+odown", "-odown", "+tilt", "-tilt", "+new-epoch", "+role-change",
	"-role-change", "+slave", "+replica", "+sentinel", "-dup-sentinel", "+convert-to-slave",
	"+fix-slave-config", "+try-failover", "+vote-for-leader", "+elected-leader", "+selected-slave",
	"+promoted-slave", "+slave-reconf-sent", "+slave-reconf-inprog", "+slave-reconf-done",
	"+replica-reconf-done", "+failover-detected", "+failover-end", "+failover-end-for-timeout",
	"+config-update-from",
	"switch-master", "fix-slave-config", "failover-end", "failover-end-for-timeout",
}

// allowsDiscovery reports whether the connection may look for the master without authentication.
func (c *connection) allowsDiscovery() bool {
	return !c.server.config.SentinelAuth && c.endpoint == ""
}

// admitDiscovery reports whether a connection that has not authenticated may send a request.
func (c *connection) admitDiscovery(r *row, argv [][]byte) bool {
	if !c.allowsDiscovery() {
		return false
	}
	switch r.fullName() {
	case "client|setname", "client|setinfo", "unsubscribe", "punsubscribe":
		return true
	case "ping":
		// Clients and health checks send PING first to learn whether they need a password.
		return c.probing.discovers
	case "subscribe", "psubscribe":
		if !c.maySubscribeToSentinel(argv[1:], r.name == "psubscribe") {
			return false
		}
	case "sentinel|masters", "sentinel|master", "sentinel|get-master-addr-by-name",
		"sentinel|replicas", "sentinel|slaves", "sentinel|sentinels", "sentinel|myid",
		"sentinel|ckquorum":
	default:
		return false
	}
	c.probing.discovers = true
	return true
}

// maySubscribeToSentinel reports whether all names are, or match, channels of Sentinel. For other
// names, the client must learn that it lacks a password instead of waiting for messages.
func (c *connection) maySubscribeToSentinel(names [][]byte, patterns bool) bool {
	if len(c.channels.channels)+len(c.channels.patterns)+len(names) > maxDiscoverySubscriptions {
		return false
	}
	for _, name := range names {
		matches := func(event string) bool {
			return event == string(name) || patterns && fsm.Matches(string(name), event)
		}
		if len(name) > maxDiscoveryPatternBytes || !slices.ContainsFunc(sentinelEvents, matches) {
			return false
		}
	}
	return true
}
