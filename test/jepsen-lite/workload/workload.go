package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/bent"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/store"
)

// Workload is one of the things that clients do.
type Workload struct {
	Name  string
	About string
	// Actors is how many of them each client process runs.
	Actors int
	// Act runs one actor until ctx ends.
	Act func(ctx context.Context, a *Actor)
	// Checkers are the names of those in package check that judge it, besides those that judge
	// every run. A workload that none of them can convict makes a run unknown.
	Checkers []string
	// Separate is set if it runs only where it is named, because its checker excludes some faults.
	Separate bool
}

// Find finds a workload by its name.
func Find(name string) (Workload, error) {
	for _, one := range All {
		if one.Name == name {
			return one, nil
		}
	}
	return Workload{}, fmt.Errorf("there is no workload %q; the workloads are %v and %s", name,
		Names(), Jobs)
}

// Names lists the workloads that run together.
func Names() []string {
	var names []string
	for _, one := range All {
		if !one.Separate {
			names = append(names, one.Name)
		}
	}
	return names
}

// Surroundings are what the actors of one client process share.
type Surroundings struct {
	// Process is the name of the client process, different for each that ever runs.
	Process string
	Cluster *client.Client
	// Operator is for the commands that only operators may use. If it is nil, Cluster is used.
	Operator *client.Client
	Writer   *history.Writer
	Store    *store.Client
	HTTP     HTTP
	Redis    Redis
	// Clock is what Cluster measures leases with; nil is the true one.
	Clock *bent.Clock
	// TTL is that of sessions and leases.
	TTL time.Duration
	// Pool is how the workload pool works. Gossip is the part that its workers take in the nodes'
	// gossip; nil for none.
	Pool   PoolPlan
	Gossip client.WorkerGossip
	// Commands is used if Pool.Commands is set.
	Commands CommandSetup
	// Think is how long an actor of fenced-register thinks at most between reading and writing; 0 is DefaultThink.
	Think time.Duration
	// Registers is how many it has; 0 is DefaultRegisters.
	Registers int
	// Patience is how long an actor waits for one answer; 0 is DefaultPatience.
	Patience time.Duration
	// Slowdown multiplies the times for which actors pause and hold locks; 0 means 1.
	Slowdown int
	// Start is the instant from which names change, the same for all processes.
	Start int64
	Seed  uint64
}

// Actor is one of them.
type Actor struct {
	*Surroundings
	Record *history.Recorder
	Random *rand.Rand

	workload string
	number   int
	made     int
	pending  []*client.Held // released with ReleaseLater, and not yet confirmed
}

// NewActor makes an actor of a workload.
func NewActor(around *Surroundings, workload string, number int) *Actor {
	name := fmt.Sprintf("%s/%s/%d", around.Process, workload, number)
	seed := around.Seed
	for _, b := range []byte(name) {
		seed = seed*31 + uint64(b)
	}
	return &Actor{
		Surroundings: around, Record: history.NewRecorder(around.Writer, name, workload), Random: rand.New(rand.NewPCG(seed, 1)),
		workload: workload, number: number,
	}
}

// How long a name is used. A lock whose holder is stopped must still be wanted after its time to live.
const (
	epoch     = 4 * time.Second
	longEpoch = 30 * time.Second
)

// name chooses one of so many names of this epoch.
func (a *Actor) name(count int) string { return a.nameOf(count, epoch) }

func (a *Actor) nameOf(count int, epoch time.Duration) string {
	era := (history.Now() - a.Start) / int64(epoch)
	return fmt.Sprintf("%s/%d/%d", a.workload, era, a.Random.IntN(count))
}

// unique is a text that nothing in the run has used.
func (a *Actor) unique() string {
	a.made++
	return fmt.Sprintf("%s/%s/%d/%d", a.Process, a.workload, a.number, a.made)
}

// span draws a time between a tenth of the most and a little more than the most.
func (a *Actor) span(most time.Duration) time.Duration {
	most *= time.Duration(max(a.Slowdown, 1))
	return most/10 + time.Duration(a.Random.Int64N(int64(most)))
}

// rest waits for such a time.
func (a *Actor) rest(ctx context.Context, most time.Duration) {
	timer := time.NewTimer(a.span(most))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// DefaultPatience is how long an actor waits for one answer.
const DefaultPatience = 6 * time.Second

func (a *Actor) timeout() time.Duration { return cmp.Or(a.Patience, DefaultPatience) }

// limited is the context of one question. It goes on when the actor was told to stop, so that its last operation may end well.
func (a *Actor) limited() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), a.timeout())
}

// outcome is how an operation with that error ended.
func outcome(err error) history.Type {
	switch {
	case err == nil:
		return history.OK
	case client.Definite(err):
		return history.Fail
	}
	return history.Info
}

func milliseconds(span time.Duration) string { return strconv.FormatInt(span.Milliseconds(), 10) }
