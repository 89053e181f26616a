package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// beyondLimits refuses a Redis write whose names or values are longer than the state may hold. Doors say so earlier; the log may come from any of them.
func (s *state) beyondLimits(op command.Op) *command.Reply {
	switch op := op.(type) {
	case command.Set:
		return firstProblem(s.nameTooLong(op.Name), valueTooLong(op.Value))
	case command.Increment:
		return s.nameTooLong(op.Name)
	case command.IncrementBy:
		return s.nameTooLong(op.Name)
	case command.MultiSet:
		if problem := tooMany("names in one command", len(op.Pairs), s.maxElements()); problem != nil {
			return problem
		}
		for _, pair := range op.Pairs {
			if problem := firstProblem(s.nameTooLong(pair.Name), valueTooLong(pair.Value)); problem != nil {
				return problem
			}
		}
	case command.Delete:
		return tooMany("names in one command", len(op.Names), s.maxElements())
	case command.Transaction:
		return firstProblem(
			tooMany("commands in one transaction", len(op.Ops), s.maxElements()),
			tooMany("watched names", len(op.Watches), s.maxElements()))
	case command.MemberRandom:
		return tooMany("members in one answer", int(-op.Count), command.MaxScanCount)
	case command.GlobConfined:
		return s.beyondLimits(command.Confined(op))
	case command.Confined:
		texts := len(op.Names) + len(op.Channels) + len(op.Commands)
		return firstProblem(s.beyondLimits(op.Op), tooMany("rights of one user", texts, s.maxRights()))
	case command.Script:
		return tooMany("keys and arguments of a script", len(op.Keys)+len(op.Arguments), s.maxElements())
	}
	if command.SinceOf(op) >= versions.Collections {
		return s.elementProblem(op)
	}
	return nil
}

// maxRights bounds the lists of a Confined together. A proxy names each prefix of its move twice,
// for keys and for channels.
func (s *state) maxRights() int {
	if s.atLeast(versions.Failures) {
		return command.MaxNamesPerCommand + 2*command.MaxMovePrefixes
	}
	return command.MaxNamesPerCommand
}

// elementProblem is beyondLimits for the elements of collections.
func (s *state) elementProblem(op command.Op) *command.Reply {
	names, _ := command.NamesOf(op)
	problem := tooMany("names in one command", len(names), s.maxElements()+1)
	if problem != nil {
		return problem
	}
	for _, name := range names {
		if problem := s.nameTooLong(name); problem != nil {
			return problem
		}
	}
	elements, count := command.ElementsOf(op)
	if count < 0 {
		problem := command.Errorf(command.CodeMalformed, "a command cannot take %d elements", count)
		return &problem
	}
	problem = tooMany("elements in one command", len(elements), 2*s.maxElements())
	for i := 0; i < len(elements) && problem == nil; i++ {
		problem = valueTooLong(elements[i])
	}
	return problem
}

func firstProblem(problems ...*command.Reply) *command.Reply {
	for _, problem := range problems {
		if problem != nil {
			return problem
		}
	}
	return nil
}

func (s *state) nameTooLong(name command.Name) *command.Reply {
	most := s.maxNameBytes()
	if len(name.Key) <= most {
		return nil
	}
	problem := command.Errorf(command.CodeLimit, "a key of %d bytes is too long; the limit is %d",
		len(name.Key), most)
	return &problem
}

// maxNameBytes is how long a name may be.
func (s *reader) maxNameBytes() int {
	if s.atLeast(versions.CompactLocks) {
		return command.MaxNameBytes
	}
	return command.MaxShortNameBytes
}

func valueTooLong(value []byte) *command.Reply {
	if len(value) <= command.MaxValueBytes {
		return nil
	}
	problem := command.Errorf(command.CodeLimit, "a value of %d bytes is too long; the limit is %d", len(value), command.MaxValueBytes)
	return &problem
}

func tooMany(what string, count, most int) *command.Reply {
	if count <= most {
		return nil
	}
	problem := command.Errorf(command.CodeLimit, "%d %s are too many; the limit is %d", count, what, most)
	return &problem
}
