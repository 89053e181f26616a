package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// Jobs is the name of the workload for scheduled jobs.
const Jobs = "jobs"

// The history of the workload jobs.
const (
	// OpOnce is a call of a job. Its ID is the tick, or its TTL the period. It ends with the token of
	// its work, if that began, and with the outcome as its value.
	OpOnce = "once"
	// OpWorkBegins and OpWorkSucceeds are notes of the calling process, with the token.
	OpWorkBegins   = "work-begins"
	OpWorkSucceeds = "work-succeeds"
	// OpWorkStalls notes that the work has called MarkDone, and now outlasts its lock. The cluster
	// cannot tell that from a crash until OpWorkResumes, which a killed client never notes.
	OpWorkStalls  = "work-stalls"
	OpWorkResumes = "work-resumes"
	// OpJobLost notes the token of a job's lock that its client has found to be lost.
	OpJobLost = "job-lost"
)

const (
	jobCallers = 3
	jobNames   = 2 // with ticks, and as many with a period
	jobPeriod  = 4 * time.Second
	tickLength = 500 * time.Millisecond
	lateTicks  = 8 // a call may be for any of the latest ticks
	stallTime  = 1500 * time.Millisecond
)

var errWorkFails = errors.New("the work fails")

// JobHooks returns the hooks that the client of the workload jobs needs. Once does not tell its
// caller of a loss after the work, which is the only excuse for a second success.
func JobHooks(writer *history.Writer, process string) *client.Hooks {
	return &client.Hooks{Lost: func(event client.LossEvent) {
		if len(event.Names) == 1 && strings.HasPrefix(event.Names[0], Jobs+"/") {
			history.NewRecorder(writer, process, Jobs).Note(
				history.Event{Op: OpJobLost, Key: event.Names[0], Token: int64(event.Token)})
		}
	}}
}

// jobsActor calls jobs through one Locker. The calls follow no schedule, so that they fall on both
// sides of half a period.
func jobsActor(ctx context.Context, a *Actor) {
	locker, err := a.Cluster.NewLocker(client.SessionOptions{TTL: a.TTL, Name: a.Process})
	if err != nil {
		return // the run has no operations of this workload, so it is not valid
	}
	var callers sync.WaitGroup
	for i := range jobCallers {
		caller := NewActor(a.Surroundings, a.workload, a.number*jobCallers+i)
		callers.Go(func() {
			for ctx.Err() == nil {
				caller.callJob(ctx, locker)
				caller.rest(ctx, 200*time.Millisecond)
			}
		})
	}
	callers.Wait()
	limit, cancel := a.limited()
	defer cancel()
	_ = locker.Close(limit) // otherwise its session expires
}

// drawRun returns a call of a job with a tick or of one with a period.
func (a *Actor) drawRun() history.Event {
	call, job := history.Event{Op: OpOnce}, a.Random.IntN(jobNames)
	if a.Random.IntN(2) == 0 {
		call.Key, call.TTL = fmt.Sprintf("%s/period/%d", Jobs, job), jobPeriod.Milliseconds()
		return call
	}
	// Half of the calls are for the newest tick, so that they meet its runner.
	tick := (history.Now()-a.Start)/int64(tickLength) - a.Random.Int64N(2)*a.Random.Int64N(lateTicks)
	call.Key, call.ID = fmt.Sprintf("%s/tick/%d", Jobs, job), strconv.FormatInt(tick, 10)
	return call
}

func (a *Actor) callJob(ctx context.Context, locker *client.Locker) {
	options := []client.OnceOption{client.MaxWait(time.Duration(a.Random.IntN(3)) * a.TTL)}
	stalls := a.Random.IntN(8) == 0
	if stalls {
		options = append(options, client.MaxHold(stallTime/2))
	}
	limit, cancel := context.WithTimeout(context.Background(), 2*a.TTL+a.timeout())
	defer cancel()
	call := a.Record.Invoke(a.drawRun())
	work := func(working context.Context, token uint64) error {
		call.Token = int64(token)
		a.Record.Note(history.Event{Op: OpWorkBegins, Key: call.Key, Token: call.Token})
		a.rest(working, 250*time.Millisecond)
		if ctx.Err() != nil || working.Err() != nil || a.Random.IntN(4) == 0 {
			return errWorkFails
		}
		a.Record.Note(history.Event{Op: OpWorkSucceeds, Key: call.Key, Token: call.Token})
		if stalls {
			client.MarkDone(working)
			a.Record.Note(history.Event{Op: OpWorkStalls, Key: call.Key, Token: call.Token})
			time.Sleep(stallTime)
			a.Record.Note(history.Event{Op: OpWorkResumes, Key: call.Key, Token: call.Token})
		}
		return nil
	}
	var result client.Outcome
	var err error
	if call.ID != "" {
		result, err = locker.Once(limit, call.Key, call.ID, work, options...)
	} else {
		result, err = locker.OncePer(limit, call.Key, jobPeriod, work, options...)
	}
	call.Value = string(result)
	if err != nil { // only work that fails has an error, and that leaves no mark
		a.Record.End(call, history.Fail, err)
		return
	}
	a.Record.End(call, history.OK, nil)
}
