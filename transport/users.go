package transport

// UsersReport describes the users of one node. It is for other nodes only, because a digest allows
// guesses at a password.
type UsersReport struct {
	// Revision is that of the log's users which the node enforces.
	Revision uint64 `json:"revision"`
	// Configured has a digest of each user in the node's own configuration, by name.
	Configured map[string]string `json:"configured"`
}
