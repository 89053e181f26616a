package resp

import "time"

// closeIfHTTP closes the connection without a reply if the command name belongs to an HTTP request,
// as Redis does. A web page can make a browser post to this port, and the lines of the body would
// run as inline commands.
func (c *connection) closeIfHTTP(name []byte) bool {
	if !is(name, "post") && !is(name, "host:") {
		return false
	}
	c.closing = true
	now, logged := time.Now().Unix(), &c.server.httpLogged
	if last := logged.Load(); now-last >= 60 && logged.CompareAndSwap(last, now) {
		c.server.config.Logger.Warn("an HTTP request was sent to the Redis port; "+
			"its connection was closed", "client", c.net.RemoteAddr())
	}
	return true
}
