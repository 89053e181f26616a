package peer

// SetUnframed makes the port behave, from its next handshake on, like a release without Raft
// frames.
func (p *Port) SetUnframed(unframed bool) { p.unframed.Store(unframed) }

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
