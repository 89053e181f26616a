package resp

// beginLeadingKeepalives gives the first keepalives of a connection a batch of their own, if no
// command is ahead of them. The Go client sends late keepalives that way, and the node prioritizes
// only batches without other commands. Later batches are not split, because that can cost a commit.
func (c *connection) beginLeadingKeepalives() {
	if c.carriesKeepalives || !c.overlap.checks || len(c.batch.ops)+len(c.overlap.inFlight) > 0 {
		return
	}
	c.carryOut() // a batch cannot overlap with others while it has the replies of the handshake
	c.leadingKeepalives = true
}

// endLeadingKeepalives starts that batch, before a request of another kind is handled.
func (c *connection) endLeadingKeepalives() {
	c.leadingKeepalives = false
	c.advance()
	c.quota.endTickets(c.lane)
	_ = c.flush() // sets dropped on failure
}
