package underlock

// Subject is what a command runs under. It only selects the words of messages.
type Subject int

// The subjects. The zero value is a lock.
const (
	SubjectLock Subject = iota
	SubjectMembership
)

// String returns "the lock" or "the pool membership".
func (s Subject) String() string { return s.wording().name }

// wording holds the parts of messages that depend on the subject.
type wording struct {
	name      string
	waiting   string // what the process does before it starts the command
	canPassOn string // what can happen after the deadline
	passedOn  string // what may have happened after the deadline
}

func (s Subject) wording() wording {
	if s == SubjectMembership {
		return wording{
			name:      "the pool membership",
			waiting:   "waiting to join the pool",
			canPassOn: "another worker could get its partitions",
			passedOn:  "another worker may already have owned its partitions",
		}
	}
	return wording{
		name:      "the lock",
		waiting:   "waiting for the lock",
		canPassOn: "another client could acquire it",
		passedOn:  "another client may already have held the lock",
	}
}
