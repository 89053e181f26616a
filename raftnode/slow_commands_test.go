package raftnode

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/metrics"
	"github.com/hashicorp/raft"
)

const slowScriptTime = 400 * time.Millisecond

// slowLog applies entries one after the other, in the time of a synctest bubble. A script takes
// slowScriptTime, and the commands behind it are answered "again", as in the real machine.
type slowLog struct{ entries chan func() }

func (l slowLog) Apply(data []byte, _ time.Duration) raft.ApplyFuture {
	future := &landedFuture{done: make(chan struct{})}
	l.entries <- func() {
		entry, err := command.DecodeEntry(data)
		var r run
		r.TermMatched = true
		for i, c := range entry.Commands {
			reply := command.OK()
			if _, script := c.Op.(command.Script); r.took > 0 && !c.Request.IsZero() {
				reply = command.Again()
			} else if script {
				r.took, r.Long = slowScriptTime, []int{i}
			}
			r.Replies = append(r.Replies, reply)
		}
		time.Sleep(time.Millisecond + r.took)
		future.response, future.err = r, err
		close(future.done)
	}
	return future
}

// startSlowProposer runs a proposer of machine version 8 over a slowLog.
func startSlowProposer(t *testing.T) *proposer {
	begin, log := time.Now(), slowLog{make(chan func(), 100)}
	now := func() time.Duration { return time.Hour + time.Since(begin) }
	p := &proposer{
		term: 5, log: log, machine: fsm.New(), unix: newUnixClock(), metrics: metrics.New(),
		clock:      newLeaderClock(now, func() command.Instant { return 0 }),
		maxFlights: 2, lost: func() { t.Error("the leader steps down") },
		kick: make(chan struct{}, 1), landed: make(chan *flight, maxEntriesInFlight),
		stop: make(chan struct{}), stopped: make(chan struct{}),
	}
	p.largeRequests.Store(true)
	go func() {
		for apply := range log.entries {
			apply()
		}
	}()
	go p.run()
	t.Cleanup(func() {
		close(p.stop)
		<-p.stopped
		close(log.entries)
	})
	return p
}

// submitAndWait submits the ops of one connection and waits for their result.
func submitAndWait(p *proposer, lane uint64, ops ...command.Op) result {
	came := make(chan result, 1)
	one := laneParcel(lane, ops...)
	one.done = func(r result) { came <- r }
	p.submit([]*parcel{one})
	return <-came
}

func slowScript(program string) command.Op {
	return command.Script{Program: []byte(program), Keys: [][]byte{[]byte("k")}}
}

func TestRepeatedSlowScriptsDoNotStarveOthers(t *testing.T) {
	for name, next := range map[string]func(client, round int) (lane uint64, op command.Op){
		"one script on new connections": func(client, round int) (uint64, command.Op) {
			return uint64(100*round + client + 2), slowScript("same")
		},
		"new scripts on one connection": func(client, round int) (uint64, command.Op) {
			return uint64(client + 2), slowScript(fmt.Sprint(client, round))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const clients, period = 6, 40 * slowScriptTime
				p, rounds := startSlowProposer(t), make(chan int, clients)
				measured := time.Now().Add(2 * clients * slowScriptTime) // each has been seen by then
				end := measured.Add(period)
				for client := range clients {
					go func() {
						round := 0
						for ; time.Now().Before(end); round++ {
							lane, op := next(client, round)
							submitAndWait(p, lane, op)
						}
						rounds <- round
					}()
				}
				time.Sleep(time.Until(measured))
				answers, longest := 0, time.Duration(0)
				for ; time.Now().Before(end); answers++ {
					sent := time.Now()
					submitAndWait(p, 1, setOp("lock"))
					longest = max(longest, time.Since(sent))
					time.Sleep(9 * time.Millisecond)
				}
				if alone := int(period / (10 * time.Millisecond)); answers < alone*2/5 ||
					longest > slowScriptTime*11/10 {
					t.Errorf("%d answers of %d, and the longest took %s", answers, alone, longest)
				}
				for range clients {
					if done := <-rounds; done < 3 {
						t.Errorf("a client with slow scripts got only %d answers", done)
					}
				}
			})
		})
	}
}

func TestSlowScriptsAloneAreNotDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, begin := startSlowProposer(t), time.Now()
		for range 10 {
			submitAndWait(p, 1, slowScript("same"))
		}
		if took := time.Since(begin); took > 11*slowScriptTime {
			t.Errorf("ten took %s", took)
		}
	})
}

func TestPipelineOfSlowScriptsReleasesItsNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := slices.Repeat([]command.Op{slowScript("same")}, 10)
		c := &courier{
			class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
			kick: make(chan struct{}, 1),
		}
		c.numbers.open(someSession)
		j := newJob(1, ops, bytesOf(ops))
		if err := c.enqueue(j); err != nil {
			t.Fatal(err)
		}
		c.take(false)
		c.back(j, submitAndWait(startSlowProposer(t), 1, ops...))
		if j.state != jobEnded || j.err != nil || len(j.replies) != 1 || c.numbers.lowWater != 10 {
			t.Errorf("state %d, %d replies, low-water mark %d", j.state, len(j.replies), c.numbers.lowWater)
		}
	})
}

// An earlier attempt may have run the rest, so new numbers could run it twice.
func TestDeferredCommandsKeepNumbersAfterUnknownOutcome(t *testing.T) {
	ops := slices.Repeat([]command.Op{setOp("k")}, 4)
	c := &courier{
		class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
		kick: make(chan struct{}, 1),
	}
	c.numbers.open(someSession)
	j := newJob(1, ops, bytesOf(ops))
	if err := c.enqueue(j); err != nil {
		t.Fatal(err)
	}
	for _, why := range []fate{fateUnknown, fateDeferred} {
		c.take(false)
		c.back(j, result{replies: []command.Reply{command.OK()}, fate: why})
	}
	if sent := j.commands(0); j.state != jobWaiting || sent[0].Request.Number != 3 {
		t.Errorf("state %d, and it is sent again as %+v", j.state, sent)
	}
}

func TestLightCommandsDoNotKeepALargeOneOut(t *testing.T) {
	large := command.Script{Keys: [][]byte{[]byte("k")}, Arguments: [][]byte{make([]byte, 1<<20)}}
	p := newPacker(nil, 0, 0)
	p.takesLarge = true
	p.offerAll([]*parcel{laneParcel(1, large), laneParcel(2, large), laneParcel(3, setAbsent("a"))})
	if chosen := p.chosen(); len(chosen) != 2 || chosen[0].isLarge() || !chosen[1].isLarge() {
		t.Errorf("the entry has %d commands", len(chosen))
	}
}

// slowMachine makes every entry with a long command take slowScriptTime in a synctest bubble.
type slowMachine struct{ raft.BatchingFSM }

// SlowMachine is for Config.AroundMachine.
func SlowMachine(machine raft.BatchingFSM) raft.BatchingFSM { return slowMachine{machine} }

func (m slowMachine) ApplyBatch(logs []*raft.Log) (responses []any) {
	for i := range logs {
		response := m.BatchingFSM.ApplyBatch(logs[i : i+1])[0]
		if r, is := response.(run); is && len(r.Long) > 0 {
			time.Sleep(slowScriptTime)
			r.took = slowScriptTime
			response = r
		}
		responses = append(responses, response)
	}
	return responses
}
