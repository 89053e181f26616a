package peer

// PlayUnframed lets a port behave as in a release that has no frames for Raft, from its next
// handshake on.
func (p *Port) PlayUnframed(unframed bool) { p.unframed.Store(unframed) }

// DropConnections closes every connection of the port, as a restart does.
func (p *Port) DropConnections() {
	p.mu.Lock()
	var conns []*trackedConn
	for conn := range p.conns {
		conns = append(conns, conn)
	}
	p.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
}
