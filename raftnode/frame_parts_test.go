package raftnode

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/metrics"
	"github.com/coordd/coordd/transport/peer"
)

// leaderLink carries frames to a leader whose jobs end when the test says so. An older leader does
// not know frames whose sender takes parts.
type leaderLink struct {
	older  bool
	frames chan *gathering
}

func (l leaderLink) ForwardInParts(
	ctx context.Context, _ peer.Target, frame []byte, part func([]byte),
) ([]byte, error) {
	inParts := frameClass(frame[0])&takesParts != 0
	if inParts && l.older {
		return nil, nil
	}
	if !inParts {
		part = nil
	}
	_, jobs, err := decodeFrame(frame)
	if err != nil {
		return nil, err
	}
	parts, whole := make(chan []byte, len(jobs)), make(chan []byte, 1)
	g := newGathering(len(jobs), nil, func(answer []byte) { whole <- answer })
	if part != nil {
		g.part = func(answer []byte) { parts <- answer }
	}
	l.frames <- g
	for {
		select {
		case answer := <-parts:
			part(answer)
		case answer := <-whole:
			return answer, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// courierTo is a courier of commands with an open session.
func courierTo(link forwarder) *courier {
	c := &courier{
		class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
		kick: make(chan struct{}, 1), caller: link,
	}
	c.numbers.open(someSession)
	return c
}

// forwardTwo sends two small jobs in one frame.
func forwardTwo(t *testing.T, older bool) (jobs []*job, atLeader *gathering) {
	link := leaderLink{older, make(chan *gathering, 1)}
	c := courierTo(link)
	for lane := range uint64(2) {
		jobs = append(jobs, newJob(lane+1, []command.Op{setOp("hot")}, 100))
		if err := c.enqueue(jobs[lane]); err != nil {
			t.Fatal(err)
		}
	}
	on := newLeg(t.Context())
	c.sendAll(on, route{leader: peer.Target{NodeID: "leader"}})
	t.Cleanup(on.cancel)
	return jobs, <-link.frames
}

func ended(j *job) bool {
	synctest.Wait()
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// A request that is carried out is answered, however long the others wait that travelled with it.
func TestNoJobWaitsForTheOthersOfItsFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs, leader := forwardTwo(t, false)
		done := result{replies: []command.Reply{command.OK()}, fate: fateDone}
		leader.put(1, done)
		<-jobs[1].done
		if ended(jobs[0]) {
			t.Fatal("a job has ended that the leader has not answered")
		}
		leader.put(0, result{fate: fateBusy})
		if <-jobs[0].done; jobs[0].err == nil || jobs[1].err != nil {
			t.Errorf("%v, %v", jobs[0].err, jobs[1].err)
		}
	})
}

// In a rolling upgrade the leader may be of a release that answers frames as a whole.
func TestAnOlderLeaderAnswersFramesAsAWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs, leader := forwardTwo(t, true)
		done := result{replies: []command.Reply{command.OK()}, fate: fateDone}
		leader.put(1, done)
		if ended(jobs[0]) || ended(jobs[1]) {
			t.Fatal("an older leader answers with the last job")
		}
		leader.put(0, done)
		if !ended(jobs[0]) || !ended(jobs[1]) || jobs[0].err != nil || jobs[1].err != nil {
			t.Error("not all jobs of an older leader's answer have ended well")
		}
	})
}

// An older follower gets one answer, as before, and one of this release gets parts.
func TestALeaderAnswersAsTheSenderTakesIt(t *testing.T) {
	for _, c := range []struct {
		class       frameClass
		parts, last int // jobs told by the parts and by the last answer
	}{{classCommands, 0, 2}, {classCommands | takesParts, 1, 1}} {
		gate := make(chan struct{})
		b := newBench(t, 5, gate)
		frame := newFrame(c.class, 2)
		for range 2 { // each needs an entry of its own
			frame = appendJob(frame, []command.Command{{Op: setOp("hot")}})
		}
		told := make(chan int, 2)
		serveFrame(&reign{proposer: b.proposer}, frame, func(answer []byte) {
			decodePart(answer, 2, func(int, result) { told <- 0 })
			gate <- struct{}{}
		}, func(answer []byte) {
			if c.parts == 0 {
				results := decodeAnswer(answer, 2)
				told <- len(slices.DeleteFunc(results, func(r result) bool { return r.fate != fateDone }))
				return
			}
			count := 0
			decodePart(answer, 2, func(int, result) { count++ })
			told <- count
		})
		gate <- struct{}{}
		if c.parts == 0 {
			gate <- struct{}{}
		} else if <-told != 0 {
			t.Fatal("the first job was not told by a part")
		}
		if last := <-told; last != c.last {
			t.Errorf("class %d: the last answer tells %d jobs, want %d", c.class, last, c.last)
		}
	}
}

// Results that exceed a frame come with later ones, and a damaged part tells only what it holds.
func TestPartsKeepTheLimitsOfAFrame(t *testing.T) {
	value := command.Bulk(make([]byte, peer.MaxFrameSize/3))
	large := result{fate: fateDone, replies: []command.Reply{value, value}}
	var answer []byte
	g := newGathering(3, func([]byte) {}, func(whole []byte) { answer = whole })
	for i := range 3 {
		g.put(2-i, large)
	}
	if len(answer) > peer.MaxFrameSize {
		t.Fatalf("an answer of %d bytes", len(answer))
	}
	var order, replies []int
	decodePart(answer, 3, func(i int, r result) {
		order, replies = append(order, i), append(replies, len(r.replies))
		if complete := len(r.replies) == 2; complete != (r.fate == fateDone) {
			t.Errorf("job %d has %d replies and fate %d", i, len(r.replies), r.fate)
		}
	})
	if !slices.Equal(order, []int{2, 1, 0}) || !slices.Equal(replies, []int{2, 0, 0}) {
		t.Errorf("jobs %v with %v replies", order, replies)
	}
	decodePart(answer[:len(answer)-1], 3, func(i int, _ result) {
		if i == 0 {
			t.Error("a result that is cut off was told")
		}
	})
	decodePart(answer, 2, func(i int, _ result) { t.Errorf("job %d of 2 was told", i) })
}

// fixedAnswer is a node that answers every frame with the same bytes.
type fixedAnswer []byte

func (a fixedAnswer) ForwardInParts(
	context.Context, peer.Target, []byte, func([]byte),
) ([]byte, error) {
	return a, nil
}

// forwardOnce sends so many jobs of so many ops in one frame, and returns them after the answer.
func forwardOnce(t *testing.T, jobs, ops int, answer fixedAnswer) []*job {
	t.Helper()
	c := courierTo(answer)
	for lane := range jobs {
		j := newJob(uint64(lane+1), slices.Repeat([]command.Op{setOp("hot")}, ops), 100)
		if err := c.enqueue(j); err != nil {
			t.Fatal(err)
		}
	}
	batch, lowWater := c.take(true)
	if len(batch) != jobs {
		t.Fatalf("the frame has %d jobs of %d", len(batch), jobs)
	}
	on := newLeg(t.Context())
	defer on.cancel()
	c.sendThere(on, peer.Target{NodeID: "leader"}, slices.Clone(batch), lowWater)
	return batch
}

// Read as a part, this refusal would give the third job two replies that nobody sent.
func TestAnOlderNodeThatNoLongerLeadsHasDoneNothing(t *testing.T) {
	for jobs := 1; jobs <= 20; jobs++ {
		refusal := append([]byte{byte(jobs)}, slices.Repeat([]byte{2, 0}, jobs)...)
		for _, ops := range []int{2, 1} {
			for i, j := range forwardOnce(t, jobs, ops, refusal) {
				if j.state != jobWaiting || j.maybeProposed || len(j.replies) > 0 {
					t.Errorf("job %d of %d: state %d, maybe proposed %v, replies %v",
						i, jobs, j.state, j.maybeProposed, j.replies)
				}
			}
		}
	}
}

func TestAResultThatDoesNotFitItsJobCountsAsUnknown(t *testing.T) {
	ok := command.OK()
	for name, r := range map[string]result{
		"too many replies": {fate: fateDone, replies: []command.Reply{ok, ok, ok}},
		"too few replies":  {fate: fateDone, replies: []command.Reply{ok}},
		"no fate":          {replies: []command.Reply{ok, ok}},
		"a later fate":     {fate: 99},
	} {
		j := forwardOnce(t, 1, 2, appendResult([]byte{1, 0}, r, peer.MaxFrameSize, true))[0]
		if j.state != jobWaiting || !j.maybeProposed || len(j.replies) > 0 {
			t.Errorf("%s: state %d, maybe proposed %v, replies %v",
				name, j.state, j.maybeProposed, j.replies)
		}
	}
}
