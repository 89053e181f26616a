package sdk

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
)

// These add a route of 20 s that has nothing to do with the pool, as SlowCounter.java does.
const (
	slowFastAPI = `import asyncio, counter

@counter.app.get("/slow")
async def slow():
    print("slow request", flush=True)
    await asyncio.sleep(20)

counter.main()`
	slowFastify = `app.get("/slow", async () => {
  console.log("slow request");
  return new Promise((resolve) => setTimeout(resolve, 20_000, ""));
});
`
)

// testCountersTogether runs the samples for FastAPI, Fastify and Spring Boot in one pool behind the
// gateway, through a rolling deploy, a crash and the loss of one worker's database.
func (d *deployment) testCountersTogether(t *testing.T) {
	t.Cleanup(func() { d.deletePool(t, countersPool) })
	d.prepareCounters(t)
	inPython, inNode := installPythonSamples(t, d.dist), installNodeSamples(t, d.dist)
	source, err := os.ReadFile(filepath.Join(inNode, "counter.js"))
	check(t, err)
	const ready = `app.get("/ready"`
	slow := strings.Replace(string(source), ready, slowFastify+ready, 1)
	check(t, os.WriteFile(filepath.Join(inNode, "slow.js"), []byte(slow), 0o600))
	programs := []sample{
		{d, inPython, []string{python(inPython), "-c", slowFastAPI}},
		{d, inNode, []string{"node", "slow.js"}},
		{d, installJavaSamples(t, d.dist), java("SlowCounter")},
	}
	var workers []*counterWorker
	for _, program := range programs {
		workers = append(workers, program.startCounter(t))
	}
	d.awaitOwners(t, workers)
	gateway, err := freeport.Address()
	check(t, err)
	sample{d, inNode, []string{"node", "gateway.js"}}.start(t, nil, gateway)
	await(t, "the gateway", func() bool {
		_, err := increment(gateway, "first")
		return err == nil
	})
	traffic := startCounterTraffic(t, gateway)
	traffic.awaitAllServed(t)

	var draining sync.WaitGroup
	defer draining.Wait()
	replaced := slices.Clone(workers)
	for i, old := range replaced {
		workers[i] = programs[i].startCounter(t)
		draining.Go(func() {
			if status, body, _ := old.send(http.MethodGet, "/slow", ""); status != http.StatusOK {
				t.Errorf("the slow request of worker %d gave %d %q", i, status, body)
			}
		})
		old.awaitOutput(t, "slow request")
		check(t, syscall.Kill(old.PID(), syscall.SIGTERM))
		d.awaitOwners(t, workers)
	}
	draining.Wait()
	for _, old := range replaced {
		await(t, "the exit", func() bool { return !old.Running() })
	}
	traffic.awaitAllServed(t)
	t.Logf("%d requests were answered during the deploy", traffic.answered.Load())

	traffic.mayFail.Store(true)
	for i, program := range programs {
		check(t, syscall.Kill(workers[i].PID(), syscall.SIGKILL))
		workers[i] = program.startCounter(t)
		d.awaitOwners(t, workers)
		traffic.awaitAllServed(t)

		workers[i].database.Cut()
		workers[i].database.Reset()
		d.awaitOwners(t, slices.Delete(slices.Clone(workers), i, i+1))
		traffic.awaitAllServed(t)
		workers[i].database.Mend()
		d.awaitOwners(t, workers)
	}
	t.Logf("%d requests were answered in all, and %d failed during the faults",
		traffic.answered.Load(), traffic.failed.Load())
}

// awaitOwners waits until these workers share all partitions of the counters evenly.
func (d *deployment) awaitOwners(t *testing.T, workers []*counterWorker) {
	t.Helper()
	await(t, fmt.Sprint("the shares of ", len(workers), " workers"), func() bool {
		info, _ := d.operator.Pool(countersPool).Info(t.Context()) // a failure is repeated
		total := 0
		for _, worker := range info.Workers {
			owned := worker.Owned - worker.Draining
			if owned >= samplePartitions/len(workers) && slices.ContainsFunc(workers,
				func(c *counterWorker) bool { return c.address == worker.ID }) {
				total += owned
			}
		}
		return total == samplePartitions
	})
}

// counterTraffic increments each key from one caller, and checks that no answer is ever undone.
type counterTraffic struct {
	mayFail          atomic.Bool
	answered, failed atomic.Int64
	values           [128]atomic.Int64 // the last answer for each key
}

func startCounterTraffic(t *testing.T, gateway string) *counterTraffic {
	const callers = 8
	c := &counterTraffic{}
	uncertain := make([]int64, len(c.values)) // failed requests since each key's last answer
	for caller := range callers {
		repeatUntilStopped(t, 100*time.Millisecond, func(count int) {
			key := (count*callers + caller) % len(c.values)
			text, err := increment(gateway, fmt.Sprint("key-", key))
			value, _ := strconv.ParseInt(text, 10, 64) // 0 fails the comparison
			switch last := c.values[key].Load(); {
			case err != nil:
				uncertain[key]++
				c.failed.Add(1)
				if !c.mayFail.Load() {
					t.Errorf("a request for key %d failed: %v: %s", key, err, text)
				}
				return
			case value <= last || value > last+1+uncertain[key]:
				t.Errorf("key %d went from %d to %q after %d failures", key, last, text, uncertain[key])
			}
			uncertain[key] = 0
			c.values[key].Store(value)
			c.answered.Add(1)
		})
	}
	return c
}

// awaitAllServed waits for a new answer for each key.
func (c *counterTraffic) awaitAllServed(t *testing.T) {
	t.Helper()
	var before []int64
	for key := range c.values {
		before = append(before, c.values[key].Load())
	}
	for key, value := range before {
		await(t, fmt.Sprint("an answer for key ", key), func() bool {
			return c.values[key].Load() > value
		})
	}
}
