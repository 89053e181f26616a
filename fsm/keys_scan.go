package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// maxKeysReply bounds what KEYS answers; beyond it SCAN is the way.
const maxKeysReply = 100_000

// maxScanBytes ends a page of SCAN. It is what the largest one had when all names were short.
const maxScanBytes = command.MaxScanCount * command.MaxShortNameBytes

// cursorShift makes cursors of the upper 53 bits of a hash, since some clients keep them in floating-point numbers.
const cursorShift = 64 - 53

// visible reports whether a row counts as an existing name.
func (v *view) visible(key nameKey, record nameRecord) bool { return !v.judge(key, record).absent() }

// settleClock makes a read of many names wait for every deadline that the clock had passed when it
// was tried first. It does not wait for later ones, since among many names there would always be
// another. It is false when there is something to wait for.
func (v *view) settleClock() bool {
	v.settled = v.outside != nil
	if clock := v.since; v.settled && clock > v.s.now {
		v.s.deadlines.Before(deadlineKey{at: clock.Add(1)}, func(key deadlineKey, _ none) bool {
			v.passed(key.at)
			return key.at > clock
		})
		v.awaitMinimums(clock)
	}
	return !v.failed()
}

// scan walks the names of a database in the order of their hashes. The cursor is the hash to go on from, so names that come and go do not move it.
func (v *view) scan(op command.Scan) command.Reply {
	if !v.settleClock() {
		return command.Nil()
	}
	limit := min(max(op.Count, 1), command.MaxScanCount)
	var names []command.Reply
	var next, last uint64
	var visited int64
	bytes := 0
	if op.Cursor >= 1<<(64-cursorShift) {
		return command.Array(text("0"), command.Array()) // none of ours
	}
	from := nameKey{database: op.Database, hash: op.Cursor << cursorShift}
	v.eachName(from, func(key nameKey, record nameRecord) bool {
		// Names of one cursor are never split over two calls, or the second would be lost.
		cursor := key.hash >> cursorShift
		if (visited >= limit || bytes > maxScanBytes) && cursor != last {
			next = cursor
			return false
		}
		visited, last = visited+1, cursor
		matches := (op.Match == "" || v.matches(op.Match, key.key)) &&
			(op.OfType == "" || op.OfType == record.typeName())
		if matches && v.visible(key, record) {
			names = append(names, v.copied(key.key))
			bytes += len(key.key)
		}
		return true
	})
	return command.Array(text(strconv.FormatUint(next, 10)), command.Array(names...))
}

func (v *view) keys(op command.Keys) command.Reply {
	if !v.settleClock() {
		return command.Nil()
	}
	var names []command.Reply
	fits := true
	v.eachName(nameKey{database: op.Database}, func(key nameKey, record nameRecord) bool {
		if v.matches(op.Match, key.key) && v.visible(key, record) {
			names = append(names, v.copied(key.key))
			fits = v.countReply(&names[len(names)-1])
		}
		return fits && len(names) <= maxKeysReply
	})
	switch {
	case len(names) > maxKeysReply:
		return command.Errorf(command.CodeLimit, "more than %d names match; walk them with SCAN", maxKeysReply)
	case !fits:
		return answerTooLarge()
	}
	return command.Array(names...)
}

// eachName walks the names of one database from a key on, until yield answers false.
func (v *view) eachName(from nameKey, yield func(nameKey, nameRecord) bool) {
	v.s.names.From(from, func(key nameKey, record nameRecord) bool {
		return key.database == from.database && v.visit(1) && yield(key, record)
	})
}

// size answers the count that is kept, less the names that have ended and still have a row. Those
// are found by what has ended, not by a walk over all names.
func (v *view) size(op command.DatabaseSize) command.Reply {
	if !v.settleClock() {
		return command.Nil()
	}
	count := v.s.counts.names[op.Database]
	seen := make(map[nameKey]none)
	v.eachOver(func(key nameKey) {
		if _, again := seen[key]; again || key.database != op.Database {
			return
		}
		seen[key] = none{}
		if record, ok := v.s.names.Get(key); ok && !v.visible(key, record) {
			count--
		}
	})
	return command.Integer(int64(count))
}

// eachOver names everything on which something has ended that is not carried out yet, some of it
// more than once.
func (v *view) eachOver(yield func(nameKey)) {
	ofSession := func(id command.SessionID) {
		visit := func(session command.SessionID, name nameKey) bool {
			if session != id || !v.visit(1) {
				return false
			}
			yield(name)
			return true
		}
		v.s.belongings.From(belongingKey{session: id, waiting: true}, func(b belongingKey, _ none) bool {
			return visit(b.session, b.name)
		})
		if v.s.atLeast(versions.Capacity) { // see listedByOwner
			v.s.owners.From(ownerKey{session: id}, func(k ownerKey, _ none) bool {
				return visit(k.session, k.name)
			})
		}
	}
	v.s.deadlines.All(func(due deadlineKey, _ none) bool {
		if due.at > v.s.now || !v.visit(1) {
			return false
		}
		switch due.class {
		case deadlineSession:
			ofSession(due.id)
		case deadlineHold:
			a, _ := v.s.acquires.Get(due.id)
			for _, key := range a.keys() {
				yield(key)
			}
		case deadlineName, deadlineWaiter:
			yield(due.name)
		}
		return true
	})
	v.eachEndedMinimum(yield)
	v.s.dying.All(func(id command.SessionID, _ none) bool {
		ofSession(id)
		return v.visit(1)
	})
}

// globMatch is Redis' pattern: * ? [a-c] [^a] and \ before a literal. It goes back only to the last star, so a hostile pattern costs at most length
// times length.
func globMatch(pattern, text string) bool {
	matches, _ := globSteps(pattern, text)
	return matches
}

// globSteps is globMatch, and how many bytes of the pattern it has looked at.
func globSteps(pattern, text string) (matches bool, steps int) {
	if len(pattern)*len(text) > command.MaxPatternBytes*command.MaxShortNameBytes {
		return matchLong(pattern, text), 256*len(pattern) + 8*len(text)
	}
	p, t := 0, 0
	starAt, starText := -1, 0
	for ; t < len(text); steps++ {
		if p < len(pattern) && pattern[p] == '*' {
			starAt, starText = p, t
			p++
			continue
		}
		if p < len(pattern) {
			size, ok := matchOne(pattern[p:], text[t])
			if steps += size - 1; ok {
				p, t = p+size, t+1
				continue
			}
		}
		if starAt < 0 {
			return false, steps
		}
		starText++
		p, t = starAt+1, starText
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern), steps + p
}

// matchOne matches one character against the first element of a pattern and answers the element's length.
func matchOne(pattern string, c byte) (size int, ok bool) {
	switch pattern[0] {
	case '?':
		return 1, true
	case '\\':
		if len(pattern) > 1 {
			return 2, pattern[1] == c
		}
	case '[':
		return matchClass(pattern, c)
	}
	return 1, pattern[0] == c
}

// matchClass matches a bracket expression. One that is never closed ends with the pattern, as in Redis.
func matchClass(pattern string, c byte) (size int, ok bool) {
	i := 1
	negated := i < len(pattern) && pattern[i] == '^'
	if negated {
		i++
	}
	found := false
	for i < len(pattern) && pattern[i] != ']' {
		switch {
		case pattern[i] == '\\' && i+1 < len(pattern):
			found = found || pattern[i+1] == c
			i += 2
		case i+2 < len(pattern) && pattern[i+1] == '-':
			low, high := min(pattern[i], pattern[i+2]), max(pattern[i], pattern[i+2])
			found = found || low <= c && c <= high
			i += 3
		default:
			found = found || pattern[i] == c
			i++
		}
	}
	return min(i+1, len(pattern)), found != negated
}

func (s *reader) keysRows(op command.Keys) int {
	return s.counts.names[op.Database%command.MaxDatabases]
}

func (s *reader) scanRows(op command.Scan) int {
	return s.scanPageRows(op.Count, s.counts.names[op.Database%command.MaxDatabases])
}

// databaseSizeRows is capped so that a single DBSIZE is never refused.
func (s *reader) databaseSizeRows(command.DatabaseSize) int {
	return 1 + s.overdue(command.MaxRowsPerCommand/2)
}
