package fsm

import "github.com/coordd/coordd/fsm/command"

// JobUsage describes the marks and records of scheduled jobs. The sizes include the room that is
// reserved for runs in progress.
type JobUsage struct {
	Marks int // of ticks
	Jobs  int // records
	// Reservations counts the lost runs for whose late mark room is kept.
	Reservations int
	// Memory is by the estimate of [Machine.Memory], and has half of its limit.
	Memory Usage
	// SnapshotBytes is by the measure of [Machine.StateBytes].
	SnapshotBytes int64
}

// JobUsage returns the usage of the applied state.
func (h *Machine) JobUsage() JobUsage {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	size := s.jobSize()
	return JobUsage{
		Marks: s.counts.marks, Jobs: s.jobs.Len(), Reservations: s.counts.reservations,
		SnapshotBytes: size.bytes,
		Memory:        Usage{Used: size.memory(), Limit: m.memory.limit.Load() / 2},
	}
}

// flatSize is the size of rows in flat tables.
type flatSize struct{ rows, bytes int64 }

func (f flatSize) memory() int64 { return f.rows*flatRow + f.bytes + f.bytes/8 }

// reservedFor returns an upper bound of what a number of runs add when they are marked, given the
// bytes of their names and ticks: a mark, a job's record, and a deadline for each.
func reservedFor(runs, textBytes int64) flatSize {
	const numberBytes = 160
	return flatSize{rows: 4 * runs, bytes: 2*textBytes + numberBytes*runs}
}

func (s *reader) jobSize() flatSize {
	size := reservedFor(int64(s.runs.Len()), s.runs.Bytes())
	size.rows += int64(s.marks.Len() + s.jobs.Len() + s.jobDeadlines.Len() + s.skipped.Len())
	size.bytes += s.marks.Bytes() + s.jobs.Bytes() + s.jobDeadlines.Bytes() + s.skipped.Bytes()
	return size
}

// checkRoom refuses a run that needs a new mark or record, if these would then use more than half
// of a limit of the state.
func (e *effects) checkRoom(run runRecord, maxStateBytes int64) *command.Reply {
	s, memoryLimit := e.m.state, e.m.entry.memory.Limit
	size, more := s.jobSize(), reservedFor(1, int64(len(run.job)+len(run.tick)))
	size.rows, size.bytes = size.rows+more.rows, size.bytes+more.bytes
	var limit int64
	switch {
	case memoryLimit > 0 && size.memory() > memoryLimit/2:
		limit = memoryLimit / 2
	case maxStateBytes > 0 && size.bytes > maxStateBytes/2:
		limit = maxStateBytes / 2
	default:
		return nil
	}
	key := markKeyOf(run.job, run.tick)
	if s.marks.Has(key.reservation()) || s.marks.Has(key) || run.tick == "" && s.jobs.Has(key) {
		return nil
	}
	return new(command.Errorf(command.CodeOutOfMemory, "there is no room to mark a run of %s, "+
		"because the marks of jobs may use only %d bytes, half of the state's limit; shorten their "+
		`keep, use periods instead of ticks, remove marks with "coordd jobs", or raise the limit`,
		quote(run.job), limit).With(new(command.Details).Number("marks_limit", limit)))
}
