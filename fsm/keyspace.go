package fsm

import "github.com/coordd/coordd/fsm/command"

// Keyspace counts the names of one database, including expired names that are not removed yet.
type Keyspace struct {
	Names    int
	Expiring int // names with a deadline, including all native locks
	// AverageTTL is the mean remaining time of the Redis values that expire, in milliseconds.
	AverageTTL int64
}

// Keyspaces returns the counts of every database in constant time.
func (h *Machine) Keyspaces() (all [command.MaxDatabases]Keyspace) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	for database := range all {
		expiry := s.counts.expiry[database]
		all[database] = Keyspace{Names: s.counts.names[database], Expiring: expiry.names}
		if expiry.values > 0 {
			average := expiry.deadlines/int64(expiry.values) - int64(s.now)
			all[database].AverageTTL = max(0, average)
		}
	}
	return all
}

// expiryCount tracks the names of a database that expire.
type expiryCount struct {
	names     int
	values    int   // Redis values among them
	deadlines int64 // the sum of the values' deadlines
}

// add counts a record in (change 1) or out (change -1).
func (n *expiryCount) add(record nameRecord, change int) {
	switch {
	case !record.isRedis():
		n.names += change
	case record.deadline != 0:
		n.names += change
		n.values += change
		n.deadlines += int64(change) * int64(record.deadline)
	}
}
