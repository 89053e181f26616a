package proxy

import "testing"

// queue opens a transaction with one command, which Redis accepts.
func (f *fixture) queue(c *peer, line string) (redis *peer) {
	f.t.Helper()
	c.send("MULTI", line)
	f.redis.receive("MULTI").send("+OK")
	redis = f.redis.receive(line)
	redis.send("+QUEUED")
	c.expect("+OK", "+QUEUED")
	return redis
}

func TestRefusedMultiRunsNoCommand(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	f.queue(c, "DEL lock:a")
	c.send("EXEC")
	f.node.receive("MULTI").send("-NOPERM no multi")
	f.redis.receive("DISCARD").send("+OK")
	c.expect("-EXECABORT Transaction discarded because of: NOPERM")
	c.roundTrip("GET lock:a", f.node)
}

func TestConnectionsLeftInTransactionAreReplaced(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	redis := f.queue(c, "DEL lock:a")
	c.send("EXEC")
	f.node.receive("MULTI").send("+OK")
	f.node.receive("DEL lock:a").send("+QUEUED")
	node := f.node.receive("EXEC")
	node.send("-NOPERM no exec")
	f.redis.receive("DISCARD").send("-NOPERM no discard")
	c.expect("-NOPERM no exec")
	if c.roundTrip("GET page", f.redis).Conn == redis.Conn {
		t.Error("Redis would queue the request")
	}
	if c.roundTrip("GET lock:a", f.node).Conn == node.Conn {
		t.Error("coordd would queue the request")
	}
}

func TestSubscriberLeavesNodeThatIsCutOff(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.send("SUBSCRIBE lock:c")
	// The mirror sends PING first if it has connected before it is given the subscription.
	node := f.node.receiveAfter(map[string]string{"PING": "+PONG"}, "subscribe lock:c")
	node.send(">3", "+subscribe", "+lock:c", ":1")
	f.redis.receive("SUBSCRIBE lock:c").send("*3", "$9", "subscribe", "$6", "lock:c", ":1")
	c.expect("*3", "$9", "subscribe", "$6", "lock:c", ":1")
	f.node.receive("PING").send("-LOADING no leader")
	c.expectEnd()
	f.client().roundTrip("GET lock:a", f.nextNode)
}
