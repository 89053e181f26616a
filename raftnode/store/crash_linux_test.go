package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/crashpoints"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/hashicorp/raft"
)

// stored is the expected content of the stores after some steps.
type stored struct {
	log map[uint64]*raft.Log
	// stale is the index from which entries may be dropped because a snapshot contradicts them.
	stale      uint64
	snapshot   place
	term       uint64
	vote       string
	generation uint64
}

// crashStep is one acknowledged operation, and the state after it.
type crashStep struct {
	name  string
	run   func(*Stores) error
	after stored
}

// crashPlan builds a list of steps. The first one is Open.
type crashPlan struct {
	steps []crashStep
	now   stored
}

func (p *crashPlan) add(name string, run func(*Stores) error) {
	p.steps = append(p.steps, crashStep{name, run, p.now})
	p.now.log = maps.Clone(p.now.log)
}

func crashEntry(index, term uint64, size int) *raft.Log {
	data := bytes.Repeat(fmt.Appendf(nil, "%d/%d ", index, term), size)[:size]
	return &raft.Log{Index: index, Term: term, Data: data}
}

func (p *crashPlan) append(name string, first, last uint64, size int) {
	var entries []*raft.Log
	replaces := p.now.log[first] != nil
	for index := first; index <= last; index++ {
		p.now.log[index] = crashEntry(index, p.now.term, size)
		entries = append(entries, p.now.log[index])
	}
	p.now.stale = 0
	p.add(name, func(s *Stores) error {
		end, _ := s.Log.LastIndex()
		if replaces {
			if err := s.Log.DeleteRange(first, end); err != nil {
				return err
			}
		}
		return s.Log.StoreLogs(entries)
	})
}

func (p *crashPlan) forget(first, last uint64) {
	maps.DeleteFunc(p.now.log, func(i uint64, _ *raft.Log) bool { return first <= i && i <= last })
}

func (p *crashPlan) delete(name string, first, last uint64) {
	p.forget(first, last)
	p.add(name, func(s *Stores) error { return s.Log.DeleteRange(first, last) })
}

func (p *crashPlan) vote(term uint64, candidate string) {
	p.now.term = term
	p.add("vote", func(s *Stores) error { return s.Stable.SetUint64([]byte(currentTermKey), term) })
	p.now.vote = fmt.Sprint(term, " ", candidate)
	p.add("vote", func(s *Stores) error {
		return errors.Join(s.Stable.SetUint64([]byte(voteTermKey), term),
			s.Stable.Set([]byte(voteCandidateKey), []byte(candidate)))
	})
}

func (p *crashPlan) bound(commit uint64) {
	term := p.now.term
	p.add("bound", func(s *Stores) error { return s.RaiseBound(term, commit) })
}

func saveSnapshot(s *Stores, at place) error {
	_, addresses := raft.NewInmemTransport("")
	sink, err := s.Snapshots.Create(1, at.index, at.term, raft.Configuration{}, 1, addresses)
	if err != nil {
		return err
	}
	_, err = sink.Write(crashEntry(at.index, at.term, 6000).Data)
	return errors.Join(err, sink.Close())
}

func (p *crashPlan) snapshot(index uint64) {
	at := place{index, p.now.log[index].Term}
	p.now.snapshot = at
	p.add("snapshot", func(s *Stores) error { return saveSnapshot(s, at) })
}

// install does what Raft does with a snapshot from its leader that the log does not lead to.
func (p *crashPlan) install(index uint64) {
	at, indexes := place{index, p.now.term}, slices.Sorted(maps.Keys(p.now.log))
	p.now.snapshot, p.now.stale = at, index+1
	p.forget(0, index)
	p.add("install-snapshot", func(s *Stores) error {
		return errors.Join(saveSnapshot(s, at), s.Log.DeleteRange(indexes[0], slices.Max(indexes)))
	})
}

// crashSteps covers every kind of change, with segments of smallSegment bytes.
func crashSteps() []crashStep {
	p := &crashPlan{now: stored{log: map[uint64]*raft.Log{}}}
	p.add("creation", func(*Stores) error { return nil })
	p.now.generation = 1
	p.add("generation", func(s *Stores) error { return s.Stamp(1) })
	p.vote(1, "a")
	p.append("append", 1, 1, 30)
	p.append("append", 2, 4, 600)
	p.bound(4) // creates the record
	p.append("rotation", 5, 6, 1500)
	p.append("rotation", 7, 7, 5000) // the first write of a segment fills it
	p.append("append", 8, 11, 300)
	p.bound(5) // with entries that the next term removes
	p.vote(2, "b")
	p.delete("truncation of the end", 10, 11) // inside the newest segment
	p.append("append", 10, 11, 700)
	p.vote(3, "a")
	p.delete("truncation of the end", 6, 11) // across segments
	p.append("rotation", 6, 9, 1200)
	p.append("append", 10, 13, 200)
	p.bound(13)
	p.snapshot(5)
	p.delete("truncation of the front", 1, 2) // inside the oldest segment
	p.snapshot(9)
	p.snapshot(11) // deletes the oldest snapshot
	p.delete("compaction", 3, 10)
	p.append("rotation", 14, 16, 1300) // of a segment whose front is truncated
	p.vote(4, "c")
	p.install(14) // contradicts the log
	p.append("append", 15, 17, 400)
	p.install(40) // lies beyond the log
	p.append("append", 41, 42, 400)
	return p.steps
}

func openForCrash(dir string, kind Kind, existing bool) (*Stores, error) {
	return Open(Options{
		Dir: filepath.Join(dir, "raft"), Kind: kind, Existing: existing,
		OnFatal: func(error) {}, segmentBytes: smallSegment,
	})
}

// readStored reads everything, and fails on a gap in the log or on a damaged snapshot.
func readStored(s *Stores) (stored, error) {
	got := stored{log: map[uint64]*raft.Log{}}
	first, err1 := s.Log.FirstIndex()
	last, err2 := s.Log.LastIndex()
	term, err3 := s.CurrentTerm()
	list, err4 := s.Snapshots.List()
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return got, err
	}
	got.term = term
	for index := max(first, 1); index <= last; index++ {
		got.log[index] = &raft.Log{}
		if err := s.Log.GetLog(index, got.log[index]); err != nil {
			return got, fmt.Errorf("entry %d of %d to %d: %w", index, first, last, err)
		}
	}
	if term, candidate, _ := readVote(s.Stable); term > 0 {
		got.vote = fmt.Sprint(term, " ", string(candidate))
	}
	if len(list) == 0 {
		return got, nil
	}
	got.snapshot = place{list[0].Index, list[0].Term}
	_, source, err := s.Snapshots.Open(list[0].ID)
	if err != nil {
		return got, err
	}
	state, err := io.ReadAll(source)
	if !bytes.Equal(state, crashEntry(list[0].Index, list[0].Term, 6000).Data) {
		err = errors.Join(err, errors.New("the newest snapshot has the wrong content"))
	}
	return got, errors.Join(err, source.Close())
}

func (s stored) String() string {
	return fmt.Sprintf("entries %v, snapshot %v, term %d, vote %q",
		slices.Sorted(maps.Keys(s.log)), s.snapshot, s.term, s.vote)
}

func sameEntry(a, b *raft.Log) bool {
	return a != nil && b != nil && a.Term == b.Term && bytes.Equal(a.Data, b.Data)
}

// between checks the state after an interrupted step. It must contain everything that the step
// keeps, and nothing that was not there either before or after the step.
func (s stored) between(before, after stored) error {
	switch s.snapshot { // the log must fit the snapshot
	case before.snapshot:
		if after.snapshot != s.snapshot {
			after = before
		}
	case after.snapshot:
		before = after
	default:
		return errors.New("wrong snapshot")
	}
	if s.term != before.term && s.term != after.term || s.vote != before.vote && s.vote != after.vote {
		return errors.New("wrong term or vote")
	}
	for index, entry := range before.log {
		stale := before.stale > 0 && index >= before.stale
		if !stale && sameEntry(entry, after.log[index]) && s.log[index] == nil {
			return fmt.Errorf("acknowledged entry %d is lost", index)
		}
	}
	for index, entry := range s.log {
		if !sameEntry(entry, before.log[index]) && !sameEntry(entry, after.log[index]) {
			return fmt.Errorf("entry %d should not be there", index)
		}
	}
	return nil
}

// checkImage opens the files left by a crash after done steps, both read-only and as a node does.
// seen, if not empty, is what an earlier restart found.
func checkImage(dir string, kind Kind, steps []crashStep, done int, seen string) error {
	before, after := steps[max(done-1, 0)].after, steps[min(done, len(steps)-1)].after
	if done > 0 {
		if err := checkReadOnly(dir); err != nil {
			return fmt.Errorf("open read-only: %w", err)
		}
		damage, err := Verify(filepath.Join(dir, "raft"), Mark{Generation: before.generation})
		if err := errors.Join(append(damage, err)...); err != nil {
			return fmt.Errorf("verify: %w", err)
		}
	}
	stores, err := openForCrash(dir, kind, done > 0)
	if err != nil {
		return err
	}
	got, err := readStored(stores)
	if err == nil {
		err = errors.Join(got.between(before, after), checkNoPartialSnapshots(dir),
			stores.Check(Mark{Generation: before.generation, Term: before.term}))
	}
	if seen != "" && got.String() != seen {
		err = errors.Join(err, fmt.Errorf("the restart before this crash found %s", seen))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("found %v: %w", got, err), stores.Close())
	}

	next := slices.Max(append(slices.Collect(maps.Keys(got.log)), got.snapshot.index)) + 1
	got.log[next] = crashEntry(next, 9, 100)
	if err := errors.Join(stores.Log.StoreLog(got.log[next]), stores.Close()); err != nil {
		return fmt.Errorf("append entry %d: %w", next, err)
	}
	if stores, err = openForCrash(dir, kind, true); err != nil {
		return fmt.Errorf("open again: %w", err)
	}
	again, err := readStored(stores)
	return errors.Join(err, again.between(got, got), stores.Close())
}

func checkNoPartialSnapshots(dir string) error {
	snapshotsDir := filepath.Join(dir, "raft", snapshotDir)
	entries, err := os.ReadDir(snapshotsDir)
	for _, entry := range entries {
		if !isCompleteSnapshot(snapshotsDir, entry) {
			return fmt.Errorf("%s was not removed", entry.Name())
		}
	}
	return err
}

func checkReadOnly(dir string) error {
	reader, err := OpenReadOnly(filepath.Join(dir, "raft"))
	if err != nil {
		return err
	}
	_, _, err1 := reader.Bounds()
	_, err2 := reader.Snapshots()
	return errors.Join(err1, err2, reader.Close())
}

func runCrashWorkload(t *testing.T, kind Kind, workload, dir string) {
	stores, err := openForCrash(dir, kind, false)
	must(t, err)
	if workload == "restart" {
		found, err := readStored(stores)
		must(t, err)
		crashpoints.Note(found.String())
	} else {
		if bolt, ok := stores.closers[0].(*boltStore); ok {
			bolt.step = 3 // so that a truncation takes several transactions
		}
		for _, step := range crashSteps() {
			must(t, step.run(stores))
			crashpoints.Note(step.name)
		}
	}
	must(t, stores.Close())
}

func TestCrashPoints(t *testing.T) {
	testsize.Slow(t)
	onEachKind(t, func(t *testing.T, kind Kind) {
		if workload, dir, ok := crashpoints.Workload(); ok {
			runCrashWorkload(t, kind, workload, dir)
			return
		}
		steps, points := crashSteps(), crashpoints.Record(t, "steps", nil)
		images := crashpoints.Check(t, points, func(p crashpoints.Point, dir string) error {
			return checkImage(dir, kind, steps, len(p.Notes), "")
		})
		counts := map[string]int{}
		for _, p := range points {
			counts[steps[min(len(p.Notes), len(steps)-1)].name]++
		}
		for _, step := range steps {
			if counts[step.name] == 0 {
				t.Errorf("no crash point in %s", step.name)
			}
		}
		t.Logf("%s: %d crash points, %d images: %v", kind, len(points), images, counts)
	})
}

// A process is killed just before a sync, and the next one crashes while or after it opens the
// stores. Whatever the second process read must be durable, because Raft acknowledges it without
// writing it again.
func TestCrashPointsOfRestart(t *testing.T) {
	testsize.Slow(t)
	onEachKind(t, func(t *testing.T, kind Kind) {
		if workload, dir, ok := crashpoints.Workload(); ok {
			runCrashWorkload(t, kind, workload, dir)
			return
		}
		steps := crashSteps()
		// One kill per kind of step and of file: the last one, where the most data is at risk.
		kills := map[string]crashpoints.Point{}
		for _, p := range crashpoints.Record(t, "steps", nil) {
			if done := len(p.Notes); strings.HasPrefix(p.Call, "sync ") && done < len(steps) {
				file := p.Call
				if extension := filepath.Ext(file); extension != ".db" && extension != "" {
					file = extension
				}
				kills[steps[done].name+": "+file] = p
			}
		}
		var points, restarts, images int
		for i, name := range slices.Sorted(maps.Keys(kills)) {
			if i%testsize.Pick(3, 1) != 0 {
				continue
			}
			restarts++
			kill := kills[name]
			restart := crashpoints.Record(t, "restart", &kill)
			if testing.Short() || !testsize.Full() {
				restart = restart[len(restart)-1:]
			}
			points += len(restart)
			images += crashpoints.Check(t, restart, func(p crashpoints.Point, dir string) error {
				err := checkImage(dir, kind, steps, len(kill.Notes), strings.Join(p.Notes, ""))
				if err != nil {
					return fmt.Errorf("first killed in %s: %w", name, err)
				}
				return nil
			})
		}
		t.Logf("%s: %d crash points in %d restarts, %d images", kind, points, restarts, images)
	})
}
