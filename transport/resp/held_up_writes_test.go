package resp

import (
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/pause"
)

const renewJob = "PEXPIRE job 600000"

func TestShortPauseProtectsExtendedHold(t *testing.T) {
	for _, c := range []struct {
		pause  time.Duration
		undone bool
	}{
		{200 * time.Millisecond, false},
		{400 * time.Millisecond, true},
		{3 * time.Second, true},
	} {
		for _, unlock := range []string{unlockJob, "PEXPIRE job 1"} {
			t.Run(fmt.Sprint(c.pause, ",", unlock), func(t *testing.T) {
				withDelayCluster(t, 3, fsm.NewestVersion, func(nodes delayCluster) {
					follower := nodes.Follower()
					paused, other := nodes.connect(follower), nodes.connect(nodes.Leader())
					paused.want(lockJob, "+OK")
					time.Sleep(c.pause)
					nodes.Disk(follower).SetSyncDelay(2 * time.Second) // a paused node applies nothing
					defer nodes.Disk(follower).SetSyncDelay(0)
					other.want(renewJob, ":1")
					nodes.sendAfterPause(paused, request(unlock), c.pause, follower)
					if !c.undone {
						paused.wantNext(":1")
						return
					}
					paused.wantClosed()
					time.Sleep(time.Second)
					other.want("GET job", `"me"`)
				})
			})
		}
	}
}

func TestUnlockOverCutLinkFreesNoExtendedHold(t *testing.T) {
	for role, length := range map[string]time.Duration{
		"follower": 500 * time.Millisecond, "leader": 1800 * time.Millisecond,
	} {
		t.Run(role, func(t *testing.T) {
			withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
				cut, healthy := c.Follower(), c.Leader()
				if role == "leader" {
					cut, healthy = healthy, cut
				}
				late, other := c.connect(cut), c.connect(healthy)
				late.want(lockJob, "+OK")
				c.Isolate(cut)
				late.send(request(unlockJob))
				time.Sleep(length)
				other.want(renewJob, ":1")
				c.Rejoin(cut)
				late.wantClosed()
				other.want("GET job", `"me"`)
			})
		})
	}
}

// The leader returns as soon as its successor serves, so it was away for only an election.
func TestUnlockAtReplacedLeaderFreesNoNewerHold(t *testing.T) {
	withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
		cut := c.Leader()
		late, patient, other := c.connect(cut), c.connect(cut), c.connect(c.Follower())
		late.want(lockJob, "+OK")
		other.want("SET untouched me PX 600000", "+OK")
		time.Sleep(pause.Interval)
		c.Isolate(cut)
		late.send(request(unlockJob))
		patient.send(request("DELIFEQ untouched me"))
		time.Sleep(400 * time.Millisecond)
		relockJob(other)
		c.Rejoin(cut)
		late.wantClosed()
		patient.wantNext(":1")
		other.want("GET job", `"me"`)
	})
}

// Each release arrives before a renewal of its lock, and may be applied after it.
func TestElectionUndoesNoReleaseAtSurvivors(t *testing.T) {
	for _, syncDelay := range []time.Duration{0, 100 * time.Millisecond} {
		t.Run(fmt.Sprint("sync delay ", syncDelay), func(t *testing.T) {
			withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
				leader := c.Leader()
				var holders, renewers []*guest
				for i := range 4 {
					holders = append(holders, c.connect((leader+1+i%2)%3))
					renewers = append(renewers, c.connect((leader+1+i/2)%3))
					holders[i].want(fmt.Sprint("SET ", i, " me PX 600000"), "+OK")
				}
				defer c.slowDisks(syncDelay)()
				c.Isolate(leader)
				for i, holder := range holders {
					holder.send(request(fmt.Sprint("DEL ", i)))
					renewers[i].send(request(fmt.Sprint("PEXPIRE ", i, " 600000")))
				}
				for i, holder := range holders {
					holder.wantNext(":1")
					renewers[i].next()
				}
			})
		})
	}
}

func TestHeldUpPipelineOfLockAndReleaseRuns(t *testing.T) {
	withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
		g := c.connect(c.Follower())
		c.sendAfterPause(g, request(lockJob)+request(unlockJob), 2*time.Second, c.Follower())
		g.wantNext("+OK")
		g.wantNext(":1")
	})
}

func TestHeldUpPopTakesElementOnlyForConnectedClient(t *testing.T) {
	for _, pop := range []string{"BLPOP jobs 0", "BLMOVE jobs taken LEFT LEFT 0"} {
		for _, closes := range []bool{false, true} {
			t.Run(fmt.Sprint(pop, ",closes=", closes), func(t *testing.T) {
				withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
					cut := c.Follower()
					late, other := c.connect(cut), c.connect(c.Leader())
					c.Isolate(cut)
					late.send(request(pop))
					time.Sleep(500 * time.Millisecond)
					left := ":0"
					if closes {
						_, left = late.conn.Close(), ":1"
					}
					other.want("RPUSH jobs a", ":1")
					c.Rejoin(cut)
					if !closes {
						if reply := show(late.next()); reply != `["jobs" "a"]` && reply != `"a"` {
							t.Errorf("the pop has replied %s", reply)
						}
					}
					time.Sleep(10 * time.Second)
					other.want("LLEN jobs", left)
				})
			})
		}
	}
}
